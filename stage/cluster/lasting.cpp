#include "stage/cluster/lasting.hpp"

#include "actors/peer/handles.hpp"
#include "actors/peer/policies/handover_backoff.hpp"
#include "actors/peer/policies/patience.hpp"
#include "messages/text.hpp"
#include "stage/cluster/healthy.hpp"
#include "stage/cluster/slow_disks.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace troupe {

namespace {

/// Upper bounds of what a message, and a batch in it, take on the wire besides their entries.
constexpr std::size_t message_bytes = 200;
constexpr std::size_t batch_bytes = 40;

/// All times count in one unit: the longest election timeout, plus two syncs and round trips of the quickest majority.
class lasting_phase {
public:
  explicit lasting_phase(stage_world& world) : world_{world} {}

  std::set<peer_id> play() {
    heal_all();
    world_.progress().suspend(true);
    world_.ports().open_all();
    world_.clients().use_ports(world_.ports());
    world_.note(trace_event::kind::strikes, nobody, [&] { return "a condition lasts: " + to_string(condition_); });
    switch (condition_.what) {
    case lasting_kind::slow_syncs: slow_syncs(); break;
    case lasting_kind::frozen_applier: freeze_one_applier(); break;
    case lasting_kind::freezing_appliers: freeze_all_appliers(); break;
    case lasting_kind::hung_query: hang_in_query(); break;
    case lasting_kind::thin_link: thin_link(); break;
    case lasting_kind::rollback: roll_back(); break;
    case lasting_kind::clones: boot_clones(); break;
    case lasting_kind::long_import:
    case lasting_kind::slow_handlers:
    case lasting_kind::busy_appliers:
    case lasting_kind::equally_slow_disks: run_healthy_program(); break;
    }
    return {nodes_.begin(), nodes_.end()};
  }

private:
  // -- the conditions ------------------------------------------------------------------------------------------------

  // The times are fixed, because random ones let some vote come in time sooner or later.
  void slow_syncs() {
    const auto halves = chance_.chance(50) ? 8 : static_cast<int>(1 + chance_.below(7));
    const auto sync = knobs_.peers.times.election_timeout_min * halves / 2;
    const bool are_all_slow = chance_.chance(40);
    std::size_t quick = 0;
    for (const auto id : nodes_) {
      if (!are_all_slow && chance_.chance(40)) {
        ++quick;
        continue;
      }
      world_.note(trace_event::kind::strikes, id, [&] { return "each sync takes " + to_text(sync) + " more"; });
      world_.node(id).valve().fixed = sync;
    }
    // Any two nodes may be the quorum of a data group of three.
    const bool is_quorum_quick = quick >= quorum_ && (!world_.is_sharded() || quick + 1 >= nodes_.size());
    unit_ += is_quorum_quick ? duration::zero() : 2 * sync;
    disturb_and_settle();
    demand_service();
    for (const auto id : nodes_)
      world_.node(id).valve().fixed = {};
    runtime_.run_for(2 * sync);
    if (chance_.chance(50)) {
      play_slow_disks(world_, nodes_, chance_.fork());
      heal_all();
    }
  }

  void freeze_one_applier() {
    frozen_ = chance_.chance(60) ? world_.leader() : any_node();
    strike(fault_kind::slow_apply, frozen_, for_good);
    disturb_and_settle();
    if (nodes_.size() > 1)
      runtime_.run_until(runtime_.now() + time_to_hand_over(), [&] { return world_.leader() != frozen_; });
    demand_service();
    end(fault_kind::slow_apply);
  }

  // No node is any better than the leader.
  void freeze_all_appliers() {
    const auto changes = world_.leader_changes();
    for (int round = 0; round < 3; ++round) {
      for (const auto id : nodes_)
        strike(fault_kind::slow_apply, id, for_good);
      ask_for(8);
      end(fault_kind::slow_apply);
      serve_one_round();
    }
    demand_steady_leader(changes);
  }

  // No command comes, so no entry shows who hangs.
  void hang_in_query() {
    if (nodes_.size() == 1)
      return;
    frozen_ = chance_.chance(60) ? world_.leader() : any_follower();
    freeze_at_query(frozen_);
    const auto is_frozen_leader = [&] { return world_.leader() == frozen_; };
    if (is_frozen_leader()) {
      const auto until = runtime_.now() + time_to_hand_over();
      if (!runtime_.run_until(until, [&] { return !is_frozen_leader() && world_.leader() != nobody; }))
        fail("L24: node " + text(frozen_) + " leads on while its query hangs");
      runtime_.run_for(unit_);
    } else {
      runtime_.run_for(time_to_see_hang());
    }
    for (const auto to : {chance_.chance(70) ? frozen_ : nobody, nobody, frozen_}) {
      if (world_.leader() != nobody)
        runtime_.post<std::string>(world_.node(world_.leader()).peer(), hand_over{to});
      if (runtime_.run_until(runtime_.now() + longest_deadline() + 4 * unit_, is_frozen_leader))
        fail("L25: a transfer goes to node " + text(frozen_) + ", which hangs");
    }
    demand_service();
    end(fault_kind::slow_apply);
    frozen_ = nobody;
    if (nodes_.size() == world_.nodes() && chance_.chance(50))
      remove_last_server();
  }

  // Some workloads have no queries, and a follower may pass its queries on. A barrier reaches the applier.
  void freeze_at_query(peer_id id) {
    bool is_asked = false;
    for (int tries = 0; tries < 10 && !is_asked; ++tries) {
      runtime_.run_for(unit_);
      is_asked = world_.clients().ask_one(id).value().what == operation::query;
    }
    if (is_asked && id == world_.leader())
      return strike(fault_kind::slow_apply, id, for_good);
    runtime_.run_for(unit_);
    freeze_at_barrier(id);
  }

  // An applier without work does not hang.
  void freeze_at_barrier(peer_id id) {
    runtime_.post<barrier_reply>(world_.node(id).peer(), read_barrier{});
    strike(fault_kind::slow_apply, id, for_good);
  }

  void remove_last_server() {
    heal_all();
    const auto last = any_node();
    for (const auto id : nodes_)
      if (id != last)
        freeze_at_barrier(id);
    runtime_.run_for(time_to_see_hang());
    strike(fault_kind::remove, last, for_good);
    const auto is_removed = [&] { return !world_.members().committed().ids().is_voter(last); };
    if (runtime_.run_until(runtime_.now() + longest_deadline() + 10 * unit_, is_removed))
      fail("L26: node " + text(last) + " is removed, and no other voter can serve");
    freeze_at_barrier(last);
    if (!runtime_.run_until(runtime_.now() + time_to_see_hang() + 10 * unit_ + 2 * longest_wait(), is_removed))
      fail("L26: node " + text(last) + " hangs, and cannot be removed");
    world_.members().demand_all();
    heal_all();
    serve_one_round();
  }

  void run_healthy_program() {
    play_healthy_program(world_, nodes_);
    heal_all();
    serve_one_round();
  }

  // Heartbeats overtake nothing here, unlike in a real link. So the others must be a quorum.
  void thin_link() {
    if (nodes_.size() <= quorum_)
      return;
    const auto far = any_follower();
    const auto per_second = [](std::size_t bytes, duration span) {
      return static_cast<double>(bytes) / std::chrono::duration<double>(span).count();
    };
    const auto load = per_second(2 * message_bytes, knobs_.options_of(world_.leader()).times.heartbeat)
        + per_second(2 * nodes_.size() * (knobs_.value_bytes + 3 * message_bytes), unit_);
    const auto rate = load / 0.6;
    strike(fault_kind::isolate, far, for_good);
    for (int turn = 0; turn < 1000 && per_second(backlog_of(far), 4 * unit_) < rate; ++turn) {
      static_cast<void>(world_.clients().ask_one(world_.leader()));
      runtime_.run_for(world_.time_per_entry());
    }
    fault thin;
    thin.what = fault_kind::way;
    thin.lasts = for_good;
    thin.node = world_.leader();
    thin.other = far;
    thin.quality.bytes_per_second = static_cast<std::uint64_t>(rate);
    world_.strike(thin);
    end(fault_kind::isolate);
    const auto bytes = backlog_of(far);
    const auto allowed = 10 + static_cast<int>(1.3 * per_second(bytes, unit_) / (rate - load));
    auto goal = world_.checker().committed();
    for (int units = 0; world_.disk(far).last() < goal; ++units) {
      if (units > allowed)
        fail("L22: node " + text(far) + " does not catch up on " + text(bytes) + " bytes within "
             + to_text(allowed * unit_));
      goal = world_.checker().committed();
      ask_for(1);
    }
    ask_for(10);
    demand_service();
    end(fault_kind::way);
  }

  // The follower may have forgotten a vote. So it stays as it is while any other voter is silent.
  void roll_back() {
    if (nodes_.size() <= quorum_)
      return;
    const auto leader = world_.leader();
    const auto changes = world_.leader_changes();
    const auto reverted = any_follower();
    world_.damage().back_up(reverted);
    const auto kept = world_.disk(reverted).last_written();
    for (int turn = 0; turn < 20 && world_.disk(reverted).last() <= kept; ++turn)
      ask_for(1);
    runtime_.run_for(unit_);
    if (world_.leader_changes() != changes || world_.disk(reverted).last() <= kept)
      return;
    std::erase(nodes_, reverted);
    const bool cuts_voter = nodes_.size() > quorum_;
    const bool lacks_voter = nodes_.size() + 1 < world_.nodes();
    if (cuts_voter)
      strike(fault_kind::isolate, any_follower(), for_good);
    world_.damage().revert(reverted);
    runtime_.run_for(unit_);
    ask_for(4);
    if (cuts_voter || lacks_voter)
      demand_named(leader, reverted, kept);
    end(fault_kind::isolate);
    if (!lacks_voter)
      nodes_.push_back(reverted);
    ask_for(5);
    demand_service();
  }

  // I14 fails if a node takes an original for an older copy.
  void boot_clones() {
    for (int round = 0; round < 2; ++round) {
      const auto original = any_node();
      world_.note(trace_event::kind::strikes, original, [] { return std::string{"a clone of it dials the others"}; });
      for (const auto id : nodes_)
        world_.identities().receive_clone(original, id);
      serve_one_round();
    }
  }

  // -- what happens --------------------------------------------------------------------------------------------------

  void heal_all() {
    world_.faults().heal({nodes_.begin(), nodes_.end()});
    const auto goal = world_.checker().committed();
    const auto is_there = [&](peer_id id) { return world_.state(id).value_or(peer_state{}).applied >= goal; };
    const auto until = runtime_.now() + 20 * unit_ + 2 * static_cast<int>(goal.value()) * world_.time_per_entry();
    do {
      if (runtime_.now() > until)
        fail("L3: a node that was healed last does not catch up");
      runtime_.run_for(unit_);
    } while (world_.leader() == nobody || !std::ranges::all_of(nodes_, is_there));
  }

  void strike(fault_kind what, peer_id id, duration lasts) {
    fault one;
    one.what = what;
    one.lasts = lasts;
    one.node = id;
    world_.strike(one);
  }

  void end(fault_kind what) {
    world_.faults().end([what](const fault& each) { return each.what == what; });
  }

  [[nodiscard]] peer_id any_node() { return nodes_[chance_.below(nodes_.size())]; }

  [[nodiscard]] peer_id any_follower() {
    auto others = nodes_;
    std::erase(others, world_.leader());
    return others[chance_.below(others.size())];
  }

  /// Asks each node twice per unit.
  void ask_for(int units) {
    const auto pause = unit_ / static_cast<int>(2 * nodes_.size());
    for (int turn = 0; turn < 2 * units; ++turn)
      for (const auto id : nodes_) {
        if (const auto one = world_.clients().ask_one(id))
          asked_.push_back(*one);
        runtime_.run_for(pause);
        if (const auto late = world_.ledger().overdue(runtime_.now(), longest_wait()))
          fail("L21: " + *late);
      }
  }

  void disturb_and_settle() {
    ask_for(static_cast<int>(chance_.below(7)));
    if (const auto way = chance_.below(4); way < 2 && world_.leader() != nobody)
      strike(fault_kind::kill, world_.leader(), unit_);
    else if (way == 2)
      strike(fault_kind::transfer, any_node(), {});
    ask_for(10);
  }

  // -- what is demanded ----------------------------------------------------------------------------------------------

  [[noreturn]] void fail(const std::string& what) const {
    throw story_failed{what + " (" + to_string(condition_) + ")"};
  }

  // An operation may gather in its port behind a batch that the peer does not accept. Its own deadline begins when that
  // batch has ended. Clocks run at 80 to 125 percent.
  [[nodiscard]] duration longest_wait() const { return 2 * (longest_deadline() + unit_); }
  [[nodiscard]] duration longest_deadline() const { return knobs_.peers.client_deadline * 5 / 4; }
  [[nodiscard]] duration shortest_deadline() const { return knobs_.peers.client_deadline * 4 / 5; }
  [[nodiscard]] duration time_to_see_hang() const { return patience(knobs_.peers) * 5 / 4 + 3 * unit_; }
  // A node that has handed over lately waits before it does so again.
  [[nodiscard]] duration time_to_hand_over() const { return time_to_see_hang() + handover_backoff::longest_wait; }

  /// Returns how many bytes the leader must send to a follower.
  [[nodiscard]] std::size_t backlog_of(peer_id follower) {
    const auto leader = world_.state(world_.leader()).value_or(peer_state{});
    auto index = world_.disk(follower).last();
    std::size_t bytes = 0;
    if (index < leader.log_start) {
      const auto pieces = 1 + leader.snapshot_bytes / knobs_.peers.limits.snapshot_piece_bytes;
      bytes = leader.snapshot_bytes + pieces * message_bytes;
      index = leader.snapshot;
    }
    while (const auto* entry = world_.disk(leader.id).written_at(index = index.next()))
      bytes += entry->bytes + batch_bytes;
    return bytes;
  }

  void demand_service() {
    const auto changes = world_.leader_changes();
    for (int round = 0; round < 6; ++round)
      serve_one_round();
    demand_steady_leader(changes);
  }

  // Of each kind of operation that a node is asked, it must serve one. A change of leader excuses one round.
  void serve_one_round() {
    const auto changes = world_.leader_changes();
    asked_.clear();
    ask_for(3);
    runtime_.run_for(2 * unit_);
    if (world_.leader_changes() != changes)
      return;
    const auto& ledger = world_.ledger();
    const bool may_be_uncertain = shortest_deadline() <= 2 * unit_ && condition_.what == lasting_kind::slow_syncs;
    std::map<std::pair<peer_id, operation>, bool> served;
    for (const auto& one : asked_)
      served[{one.at, one.what}] |=
          ledger.end_of(one.id) == operation_ledger::fate::answered || (may_be_uncertain && ledger.is_applied(one.id));
    for (const auto& [asked, is_served] : served)
      if (!is_served && asked.first != frozen_)
        fail("L19: node " + text(asked.first) + " has served no "
             + (asked.second == operation::command ? "command" : "query") + " for " + to_text(5 * unit_));
  }

  void demand_steady_leader(std::uint64_t changes_before) const {
    if (const auto changes = world_.leader_changes() - changes_before; changes > 1)
      fail("L20: the leader has changed " + text(changes) + " times");
  }

  void demand_named(peer_id leader, peer_id reverted, log_index kept) {
    const auto state = world_.state(leader).value_or(peer_state{});
    if (world_.disk(reverted).last_written() > kept)
      fail("L23: node " + text(reverted) + " is refilled while another voter is silent");
    const auto is_counted = [&](const follower_state& one) { return one.id == reverted && one.match > log_index{}; };
    if (std::ranges::count(state.rolled_back, reverted) == 0 || std::ranges::any_of(state.followers, is_counted))
      fail("L23: leader " + text(leader) + " still counts on node " + text(reverted));
  }

  stage_world& world_;
  stage_runtime& runtime_ = world_.runtime();
  const stage_knobs& knobs_ = world_.knobs();
  lasting_condition condition_ = knobs_.lasting.value();
  dice chance_{condition_.seed};
  std::vector<peer_id> nodes_ = world_.able(); ///< Those that must serve.
  std::size_t quorum_ = world_.nodes() / 2 + 1;
  duration unit_ = world_.slowest_timeout() + 2 * world_.time_per_entry();
  peer_id frozen_ = nobody;
  std::vector<direct_operation> asked_; ///< In this round.
};

} // namespace

std::set<peer_id> play_lasting_condition(stage_world& world) {
  return lasting_phase{world}.play();
}

} // namespace troupe
