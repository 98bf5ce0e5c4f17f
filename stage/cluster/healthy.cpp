#include "stage/cluster/healthy.hpp"

#include "actors/peer/handles.hpp"
#include "actors/peer/policies/patience.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"
#include "stage/shards/lab_workload.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

namespace troupe {

namespace {

/// With shards, all operations meet in one data group, and the transfers are of that group.
class healthy_phase {
public:
  healthy_phase(stage_world& world, std::vector<peer_id> nodes) : world_{world}, nodes_{std::move(nodes)} {}

  void play() {
    const bool are_commands_resent = raise_level();
    switch (condition_.what) {
    case lasting_kind::long_import: import_costly_commands(); break;
    case lasting_kind::slow_handlers: run_slow_handlers(); break;
    case lasting_kind::busy_appliers: keep_appliers_busy(); break;
    default: slow_all_disks(); break;
    }
    const bool removes = nodes_.size() > 1 && nodes_.size() == world_.nodes() && !world_.is_sharded();
    work_for(2 * patience_);
    demand_certainty();
    transfer();
    work_for(patience_ / 2);
    transfer();
    if (removes)
      remove();
    demand_ends();
    if (are_commands_resent)
      demand_certainty();
    world_.faults().set_command_cost({});
    for (const auto id : nodes_) {
      world_.faults().delay_next_command(id, {});
      world_.node(id).valve().fixed = {};
    }
    if (removes)
      world_.members().demand_all();
  }

private:
  // -- the programs --------------------------------------------------------------------------------------------------

  // Each part takes twice the patience, at all replicas alike.
  void import_costly_commands() {
    const auto cost = deadline_ / static_cast<int>(2 + chance_.below(12));
    world_.faults().set_command_cost(cost);
    for (int part = 0; part < 3; ++part) {
      const auto at = any_of(nodes_);
      for (auto left = 2 * patience_ / cost; left > 0; left -= asked_.back().what == operation::command ? 1 : 0)
        ask(at);
      runtime_.run_for(world_.time_per_entry());
    }
    backlog_ends_at_ = runtime_.now() + 6 * patience_;
    ask_all_ = false;
  }

  // One command takes half a deadline at one node, mostly at the leader. All other commands are quick.
  void run_slow_handlers() {
    period_ = 12;
    add_delays_ = [this] {
      world_.faults().delay_next_command(chance_.chance(60) ? leader_ : any_of(nodes_), deadline_ * 3 / 5);
    };
  }

  // Each applier has other work most of the time, of its own lengths. None falls behind for good.
  void keep_appliers_busy() {
    period_ = 3;
    add_delays_ = [this] {
      for (const auto id : nodes_)
        world_.faults().delay_next_command(id, period_ * turn_ * static_cast<int>(50 + chance_.below(40)) / 100);
    };
  }

  void slow_all_disks() {
    const auto sync = knobs_.peers.times.election_timeout_min * static_cast<int>(1 + chance_.below(5)) / 2;
    world_.note(trace_event::kind::strikes, nobody, [&] { return "each sync takes " + to_text(sync) + " more"; });
    for (const auto id : nodes_)
      world_.node(id).valve().fixed = sync;
    unit_ += 2 * sync;
  }

  // -- what happens --------------------------------------------------------------------------------------------------

  [[nodiscard]] peer_id any_of(const std::vector<peer_id>& some) { return some[chance_.below(some.size())]; }

  // At level 1, any change of the leader makes the forwarded commands uncertain. A node that is away keeps that level.
  [[nodiscard]] bool raise_level() {
    if (world_.is_sharded())
      return true;
    const auto outcome = world_.levels().request(leader_);
    runtime_.run_until(runtime_.now() + deadline_ + unit_, [&] { return outcome->has_value(); });
    runtime_.run_for(unit_);
    return outcome->value_or(level_outcome{}).is_in_force;
  }

  // A shard gets no request: the commands behind that stay uncommitted while it waits.
  void ask(peer_id at) {
    if (!world_.is_sharded())
      return asked_.push_back(world_.clients().ask_one(at).value());
    const auto what = chance_.chance(30) ? lab_operation::get : lab_operation::put;
    const auto request = to_request({what, shard_, "import", text(asked_.size()) + ' '});
    asked_.push_back({world_.clients().ask_once(at, request).value(), request.what, at, shard_ + 1, runtime_.now()});
  }

  /// Lets the program work for `span`, or until `is_done`. Returns whether that holds.
  bool work_for(
      duration span, const std::function<bool()>& is_done = [] { return false; }) {
    for (const auto until = runtime_.now() + span; runtime_.now() < until;) {
      if (turns_++ % period_ == 0)
        add_delays_();
      if (ask_all_)
        for (const auto id : nodes_)
          ask(id);
      if (runtime_.run_until(runtime_.now() + turn_, is_done))
        return true;
    }
    return false;
  }

  void transfer() {
    demand_same_leader();
    auto others = nodes_;
    std::erase_if(others, [this](peer_id id) { return id == leader_ || !is_voter(id); });
    if (others.empty())
      return;
    const auto heir = any_of(others);
    world_.note(trace_event::kind::strikes, leader_, [&] { return "is to hand over to node " + text(heir); });
    if (world_.is_sharded())
      runtime_.tell(world_.node(leader_).shards()->handle(), sharding::transfer_order{group_, leader_, heir});
    else
      runtime_.post<std::string>(world_.node(leader_).peer(), hand_over{heir});
    if (!work_for(deadline_ + 3 * unit_, [&] { return watch_.leader() == heir; }))
      fail("L33: the transfer from node " + text(leader_) + " to node " + text(heir) + " is not done");
    accept_new_leader();
  }

  // The operator asks again and again. So only a removal within one deadline shows that no request was refused.
  void remove() {
    demand_same_leader();
    fault removal;
    removal.what = fault_kind::remove;
    removal.node = any_of(nodes_);
    removal.lasts = for_good;
    std::erase(nodes_, removal.node);
    removed_ = removal.node;
    world_.strike(removal);
    const auto is_done = [&] {
      const auto& members = world_.members().committed();
      return members.find(removed_) == nullptr && watch_.leader() != removed_ && watch_.leader() != nobody;
    };
    if (!work_for(deadline_ + 3 * unit_, is_done))
      fail("L33: the removal of node " + text(removed_) + " is not done");
    if (leader_ == removed_)
      accept_new_leader();
    nodes_.push_back(removed_);
  }

  [[nodiscard]] bool is_voter(peer_id id) const {
    if (!world_.is_sharded())
      return world_.members().committed().ids().is_voter(id);
    return std::ranges::count(world_.shards().map().groups.at(group_).members, id, &group_member::id) > 0;
  }

  void accept_new_leader() {
    leader_ = watch_.leader();
    ++changes_;
  }

  // -- what is demanded ----------------------------------------------------------------------------------------------

  [[noreturn]] void fail(const std::string& what) const {
    throw story_failed{what + " (" + to_string(condition_) + ")"};
  }

  void demand_same_leader() const {
    if (watch_.leader() != leader_ || watch_.leader_changes() != changes_)
      fail("L32: leader " + text(leader_) + " is deposed");
  }

  // An operation may gather in its port for one deadline. Only commands wait for the backlog.
  void demand_ends() {
    const auto& ledger = world_.ledger();
    const auto longest_wait = 2 * (knobs_.peers.client_deadline * 5 / 4 + unit_);
    runtime_.run_for(longest_wait);
    for (const auto what : {operation::query, operation::command}) {
      if (what == operation::command && backlog_ends_at_ + longest_wait > runtime_.now())
        runtime_.run_for(backlog_ends_at_ + longest_wait - runtime_.now());
      for (const auto& one : asked_)
        if (one.what == what && !ledger.has_ended(one.id))
          fail("L21: operation " + text(one.id) + " has no end");
    }
    demand_same_leader();
  }

  void demand_certainty() const {
    for (const auto& one : asked_)
      if (world_.ledger().end_of(one.id) == operation_ledger::fate::uncertain && one.at != removed_)
        fail("L27: command " + text(one.id) + " of node " + text(one.at) + " is uncertain");
  }

  stage_world& world_;
  std::vector<peer_id> nodes_;
  stage_runtime& runtime_ = world_.runtime();
  const stage_knobs& knobs_ = world_.knobs();
  lasting_condition condition_ = knobs_.lasting.value();
  dice chance_{condition_.seed};
  shard_id shard_ = knobs_.shards ? static_cast<shard_id>(condition_.seed % knobs_.shards->options.shards) : 0;
  group_id group_ = knobs_.shards ? world_.shards().map().owners.at(shard_) : no_group;
  group_watch& watch_ = world_.group(group_);
  // Clocks run at 80 to 125 percent.
  duration deadline_ = knobs_.peers.client_deadline * 4 / 5; ///< The shortest of any node.
  duration patience_ = patience(knobs_.peers);
  duration unit_ = world_.slowest_timeout() + 2 * world_.time_per_entry();
  duration turn_ = deadline_ / 8;
  int turns_ = 0;
  int period_ = 1; ///< `add_delays_` is called once in so many turns.
  std::function<void()> add_delays_ = [] {};
  bool ask_all_ = true; ///< Each node gets an operation in each turn.
  instant backlog_ends_at_{};
  peer_id leader_ = watch_.leader();
  std::uint64_t changes_ = watch_.leader_changes(); ///< How many leaders the group may have had.
  peer_id removed_ = nobody;
  std::vector<direct_operation> asked_;
};

} // namespace

void play_healthy_program(stage_world& world, std::vector<peer_id> nodes) {
  healthy_phase{world, std::move(nodes)}.play();
}

} // namespace troupe
