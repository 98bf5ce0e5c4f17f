#include "stage/cluster/liveness.hpp"

#include "messages/text.hpp"
#include "stage/cluster/far_member.hpp"
#include "stage/cluster/lasting.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <set>

namespace troupe {

namespace {

/// Operations that a gate may let wait for each other.
constexpr unsigned most_behind_a_gate = 100;

std::string in_ms(duration span) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(span).count()) + " ms";
}

class liveness_demands {
public:
  explicit liveness_demands(stage_world& world) : world_{world} {}

  void of_first_quorum() {
    core_ = draw_quorum(world_.ids());
    for (const auto id : world_.ids())
      if (!core_.contains(id))
        world_.faults().go_down(id);
    await_leader("started");
    for (const auto id : world_.ids())
      if (!core_.contains(id))
        world_.faults().come_up(id);
  }

  void of_second_phase() {
    world_.effects().heal();
    clients_.end_faults();
    if (world_.is_sharded())
      of_many_groups();
    else
      of_one_group();
    demand_ends();
    world_.ports().demand_downs(core_);
    world_.effects().demand_all(core_);
    demand_one_state();
    world_.program().demand_switch(core_);
    if (world_.knobs().lasting) {
      core_ = play_lasting_condition(world_);
      demand_ends();
      demand_one_state();
    }
    clients_.finish(core_);
    if (auto trouble = world_.asked().final_trouble())
      fail(*trouble);
  }

private:
  [[noreturn]] static void fail(const std::string& what) { throw story_failed{what}; }

  [[nodiscard]] std::size_t quorum() const { return world_.nodes() / 2 + 1; }

  void of_one_group() {
    if (world_.members().has_begun())
      world_.members().demand_all();
    heal_quorum();
    await_leader("healed");
    demand_service();
    demand_calm_links();
    if (core_.size() > quorum())
      demand_quiet_return();
    demand_log_repair();
    if (world_.knobs().has_far_member && core_.size() > quorum() && core_.contains(world_.leader()))
      demand_far_member(world_, core_);
  }

  // The healed quorum has a majority of only some groups. `progress_watch` knows which shards must serve meanwhile.
  void of_many_groups() {
    world_.moves().end();
    heal_quorum();
    serve_for(world_.progress().settling_time() + world_.knobs().peers.client_deadline + slowest_);
    const auto all = world_.ids();
    core_ = {all.begin(), all.end()};
    world_.faults().heal(core_);
    await_log_repair(core_);
    if (world_.members().has_begun() || world_.able() != all)
      world_.members().demand_all();
    world_.shards().demand_settled();
    if (!clients_.have_gates())
      demand_every_shard();
  }

  [[nodiscard]] std::set<peer_id> draw_quorum(std::vector<peer_id> candidates) {
    const auto size = quorum() + world_.chance().below(candidates.size() - quorum() + 1);
    std::set<peer_id> drawn;
    while (drawn.size() < size) {
      const auto at_random = world_.chance().below(candidates.size());
      drawn.insert(candidates[at_random]);
      candidates.erase(candidates.begin() + static_cast<std::ptrdiff_t>(at_random));
    }
    return drawn;
  }

  // A sharded cluster may have retired its removed nodes, whose new disks come later.
  void heal_quorum() {
    auto candidates = world_.able();
    if (candidates.size() >= quorum())
      core_ = draw_quorum(std::move(candidates));
    else if (world_.is_sharded())
      core_ = {candidates.begin(), candidates.end()};
    else
      fail("fewer nodes than a quorum were left able to take part: the plan went too far");
    world_.faults().heal(core_);
    world_.note(trace_event::kind::strikes, nobody, [&] {
      std::string line = "a quorum is healed:";
      for (const auto id : core_)
        line += ' ' + text(id);
      return line;
    });
  }

  // Nothing of its term is committed before what others left uncommitted in front of it. With requests of one entry and
  // one of them under way at a time each takes a follower's sync and a way there and back.
  [[nodiscard]] duration time_for_backlog() const {
    auto last = checker_.committed();
    for (const auto id : core_)
      last = std::max(last, world_.disk(id).last_written());
    return static_cast<std::int64_t>(last.value() - checker_.committed().value()) * world_.time_per_entry();
  }

  // L1: a leader that has committed in its own term, soon.
  void await_leader(const std::string& what) {
    const auto began_at = runtime_.now();
    const auto allowed = 10 * slowest_ + time_for_backlog();
    const auto committed_before = checker_.committed();
    const auto is_served = [&] {
      const auto id = world_.leader();
      return id != nobody && core_.contains(id) && checker_.committed() > committed_before
          && checker_.commit_of_term(world_.disk(id).vote().current_term);
    };
    world_.progress().suspend(true); // L1 has its own limit.
    while (!is_served() && runtime_.now() < began_at + allowed) {
      for (const auto id : core_)
        clients_.ask_once(id);
      static_cast<void>(runtime_.run_until(runtime_.now() + slowest_ / 10, is_served));
    }
    world_.progress().suspend(false);
    if (!is_served())
      fail("L1: " + in_ms(allowed) + " after a quorum was " + what
           + " it has no leader that has committed in its term");
  }

  void serve_for(duration window) {
    clients_.let_ask_only(core_);
    clients_.let_ask(true);
    runtime_.run_for(window);
    clients_.let_ask(false);
  }

  // L2, L4, L7: the leader stays, and serves. A node may still be far behind, and another lead for that: the first
  // timeouts do not count.
  void demand_service() {
    runtime_.run_for(2 * slowest_);
    const auto changes = world_.leader_changes();
    const auto sent = world_.network().counts().sent;
    const auto before = world_.ledger().tally();
    const auto window = std::min<duration>(20 * slowest_, std::chrono::seconds{20});
    serve_for(window);
    if (world_.leader_changes() > changes + 1)
      fail("L2: a healed quorum changed its leader " + text(world_.leader_changes() - changes) + " times within "
           + in_ms(window));
    runtime_.run_for(5 * slowest_);
    const auto after = world_.ledger().tally();
    const auto served = after.answered - before.answered;
    if (after.asked - before.asked > 20 && served == 0)
      fail("L4: a healed quorum served none of " + text(after.asked - before.asked) + " operations");
    const auto per_operation = (world_.network().counts().sent - sent) / std::max<std::uint64_t>(served, 1);
    const auto beats = static_cast<std::uint64_t>((window + 5 * slowest_) / world_.knobs().peers.times.heartbeat);
    if (served > 20 && per_operation > 50 * world_.nodes() + 4 * world_.nodes() * beats / served)
      fail("L7: " + text(per_operation) + " messages per operation in a healed quorum");
  }

  // L4 with shards: each answers a command and a query, and none refuses any.
  void demand_every_shard() {
    const auto& progress = world_.progress();
    const auto is_unserved = [since = runtime_.now()](const auto& each) {
      return each.first.first != 0 && each.second < since;
    };
    const auto have_ended = [&] { return !world_.ledger().overdue(runtime_.now(), -duration{1}); };
    demand_ends();
    const auto refused = progress.refused_by_shards();
    for (unsigned turns = 0; std::ranges::any_of(progress.last_answers(), is_unserved); ++turns) {
      clients_.ask_once(peer_id{1 + world_.chance().below(world_.nodes())});
      if (!runtime_.run_until(runtime_.now() + 2 * world_.knobs().peers.client_deadline, have_ended)
          || progress.refused_by_shards() != refused || turns == 10'000)
        fail("L4: a shard does not serve after the faults");
    }
  }

  // L2 again: connections come and go.
  void demand_calm_links() {
    constexpr int times = 10;
    const auto led_by = world_.leader();
    const auto before = world_.leader_changes();
    for (int i = 0; i < times; ++i) {
      world_.links().reset(led_by);
      runtime_.run_for(slowest_ / 5);
    }
    if (world_.leader_changes() != before)
      fail("L2: all connections of node " + text(led_by) + ", the leader, were closed and dialed again "
           + std::to_string(times) + " times, and another led for that");
  }

  // And again: who was away for a while, and is one more than needed, comes back and deposes nobody (E6).
  void demand_quiet_return() {
    auto others = core_;
    others.erase(world_.leader());
    const auto away = *std::next(others.begin(), static_cast<std::ptrdiff_t>(world_.chance().below(others.size())));
    const auto before = world_.leader_changes();
    const auto cut_off = [&](bool is_cut) {
      for (const auto other : core_)
        if (other != away) {
          world_.network().cut(away, other, is_cut);
          world_.network().cut(other, away, is_cut);
        }
    };
    world_.note(trace_event::kind::strikes, away, [] { return std::string{"is away for a while"}; });
    clients_.let_ask(world_.chance().chance(50)); // With and without news that it lacks when it comes back.
    cut_off(true);
    runtime_.run_for(3 * slowest_);
    cut_off(false);
    runtime_.run_for(2 * slowest_);
    clients_.let_ask(false);
    if (world_.leader_changes() != before)
      fail("L2: node " + text(away) + " was away for " + in_ms(3 * slowest_) + ", and the others changed their leader "
           + text(world_.leader_changes() - before) + " times for that");
  }

  [[nodiscard]] bool awaits_log_repair(peer_id id) const {
    return world_.is_alive(id) && world_.has_loss(id) && !world_.damage().at(id).has_lied;
  }

  void demand_log_repair() {
    auto healed = core_;
    for (const auto id : world_.ids())
      if (awaits_log_repair(id))
        healed.insert(id);
    if (healed.size() == core_.size())
      return;
    world_.faults().heal(healed);
    await_log_repair(healed);
  }

  // L6: whoever lost part of a log is repaired, and has a say again.
  void await_log_repair(const std::set<peer_id>& healed) {
    const auto waits = [&] { return std::ranges::any_of(healed, [&](peer_id id) { return awaits_log_repair(id); }); };
    const auto deadline = runtime_.now() + 20 * slowest_;
    while (waits() && runtime_.now() < deadline)
      runtime_.run_for(slowest_ / 4);
    if (waits())
      fail("L6: a node that lost part of its log is not repaired " + in_ms(20 * slowest_) + " after it was healed");
  }

  // L5: whatever was ever asked has ended, wherever.
  void demand_ends() {
    auto deadline = duration::zero();
    for (const auto id : world_.ids()) {
      const auto own = world_.knobs().options_of(id);
      deadline = std::max(deadline, own.client_deadline + own.times.election_timeout_min + own.times.heartbeat);
      if (!core_.contains(id))
        world_.faults().wake(id);
    }
    const auto& ledger = world_.ledger();
    if (!world_.is_sharded() || ledger.overdue(runtime_.now(), -duration{1})) // Idle groups cost time.
      runtime_.run_for(deadline);
    // Before a gate or port, each may have to wait for the end of the one ahead of it.
    const bool do_queue = clients_.have_gates() || world_.program().newest();
    for (unsigned turns = most_behind_a_gate; do_queue && turns > 0 && ledger.overdue(runtime_.now(), {}); --turns)
      runtime_.run_for(deadline);
    if (const auto late = ledger.overdue(runtime_.now(), deadline))
      fail("L5: " + *late);
  }

  // L3: the quorum has come to one state. Timers may append entries for ever, so with them the goal stays where it is.
  void demand_one_state() {
    const bool has_agenda = world_.effects().has_agenda();
    const auto goal = [&, so_far = checker_.committed()] { return has_agenda ? so_far : checker_.committed(); };
    const auto is_there = [&](peer_id id) {
      const auto mine = world_.state(id);
      return mine && mine->applied >= goal() && (mine->applied == mine->commit || has_agenda);
    };
    const auto deadline = runtime_.now() + 20 * slowest_;
    // Subscriptions are renewed each second. An even step could meet a new entry every time.
    while (!std::ranges::all_of(core_, is_there) && runtime_.now() < deadline)
      runtime_.run_for(slowest_ * 7 / 11);
    for (const auto id : core_) {
      const auto mine = world_.state(id);
      if (!mine || mine->applied < goal())
        fail("L3: node " + text(id) + " has applied up to " + (mine ? text(mine->applied) : std::string{"nothing"})
             + " of " + text(goal()) + " that are committed");
    }
  }

  stage_world& world_;
  stage_runtime& runtime_ = world_.runtime();
  stage_clients& clients_ = world_.clients();
  safety_checker& checker_ = world_.checker();
  duration slowest_ = world_.slowest_timeout();
  std::set<peer_id> core_; ///< The nodes that are healed.
};

} // namespace

void demand_leader_of_first_quorum(stage_world& world) {
  liveness_demands{world}.of_first_quorum();
}

void demand_liveness(stage_world& world) {
  liveness_demands{world}.of_second_phase();
}

} // namespace troupe
