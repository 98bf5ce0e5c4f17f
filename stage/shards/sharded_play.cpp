#include "stage/shards/sharded_play.hpp"

#include "messages/text.hpp"
#include "stage/shards/sharded_faults.hpp"

#include <algorithm>
#include <list>

namespace troupe {

namespace {

using std::chrono::milliseconds;

constexpr auto sharded_faults_last = std::chrono::seconds{30};
constexpr auto sharded_recovery_takes = std::chrono::seconds{90};

sharded_cluster_options drawn_sharded_options(dice& chance) {
  sharded_cluster_options options;
  options.voters = options.nodes = 4 + chance.below(2);
  options.shards = {.shards = 6, .deletes_after = milliseconds{chance.chance(50) ? 500 : 6000}};
  options.shards.replicas = options.nodes == 5 && chance.chance(20) ? 5 : 3;
  options.peer.client_deadline = milliseconds{chance.chance(50) ? 1500 : 5000};
  options.peer.state_hash_entries = 20;
  options.peer.times.read_lease = milliseconds{chance.chance(30) ? 20 : 0};
  if (chance.chance(70))
    options.peer.snapshots = {.log_entries = 20 + chance.below(200), .ratio_percent = 0, .trailing_entries = 10};
  options.part_bytes = 50 + chance.below(400);
  options.moves.short_backlog_bytes = 1 + chance.below(200);
  options.moves.long_backlog_bytes = 200 + chance.below(5000);
  return options;
}

class sharded_play {
public:
  sharded_play(std::uint64_t seed, sharded_run& result)
      : chance_{seed}, options_{drawn_sharded_options(chance_)}, result_{result}, cluster_{seed, options_} {}

  void play() {
    cluster_.ledger().on_step = [this](group_id group, sharding::operation_kind kind) { strike_after(group, kind); };
    cluster_.network().watch([&result = result_](const peer_message& message) {
      const auto* reply = std::get_if<append_reply>(&message);
      if (reply == nullptr || reply->about.group == no_group)
        return;
      result.full_replies += reply->is_full ? 1 : 0;
      result.damaged_replies += reply->lost != 0 ? 1 : 0;
    });
    scripts_.push_back(run_clients());
    scripts_.push_back(run_operator());
    scripts_.push_back(supervise());
    scripts_.push_back(change_members());
    for (const auto& each : drawn_plan())
      runtime_.after(each.at, [this, each] { faults_.strike(each); });
    runtime_.run_for(sharded_faults_last);
    is_calm_ = true;
    faults_.heal();
    if (!runtime_.run_until(runtime_.now() + sharded_recovery_takes, [this] { return has_settled(); }))
      throw story_failed{"the cluster has not settled after the faults: " + unsettled_};
    read_every_shard();
    result_.faults.insert(faults_.counts().begin(), faults_.counts().end());
    result_.failed_syncs = cluster_.failed_syncs();
    result_.moves = cluster_.ledger().steps(sharding::operation_kind::release);
    result_.cancelled_moves = cluster_.ledger().steps(sharding::operation_kind::cancel);
  }

private:
  [[nodiscard]] peer_id any_node() { return peer_id{1 + chance_.below(options_.nodes)}; }
  [[nodiscard]] milliseconds up_to(std::uint64_t most) { return milliseconds{1 + chance_.below(most)}; }
  [[nodiscard]] shard_id any_shard() { return static_cast<shard_id>(chance_.below(options_.shards.shards)); }

  // Operations come in bursts without waiting, as a pipeline's do. The ledger judges their outcomes.
  script run_clients() {
    constexpr std::array kinds{lab_operation::get,    lab_operation::get,     lab_operation::append,
                               lab_operation::append, lab_operation::request, lab_operation::put};
    for (std::uint64_t written = 0; !is_calm_; co_await runtime_.sleep(up_to(60))) {
      const auto at = any_node();
      auto shard = any_shard();
      if (const auto view = cluster_.view(at); view && !view->map->moves.empty() && chance_.chance(60))
        shard = view->map->moves.begin()->first;
      for (auto left = 1 + chance_.below(4); left > 0 && cluster_.is_alive(at); --left)
        cluster_.submit(at,
                        {kinds.at(chance_.below(kinds.size())), shard, text(chance_.below(3)), text(++written) + ' '},
                        [this](const auto& answer) { result_.answered += answer ? 1 : 0; });
    }
  }

  script run_operator() {
    for (; !is_calm_; co_await runtime_.sleep(up_to(1500))) {
      const auto at = any_node();
      const auto view = cluster_.view(at);
      if (!view || view->map->configuration.joined.empty())
        continue;
      const auto& joined = view->map->configuration.joined;
      shard_change change{shard_change::kind::move,
                          {*std::next(joined.begin(), static_cast<std::ptrdiff_t>(chance_.below(joined.size())))},
                          {},
                          any_shard()};
      if (chance_.chance(25)) {
        change = {};
        for (peer_id id{1}; id.value() <= options_.nodes; id = id.next())
          if (chance_.chance(85))
            change.nodes.push_back(id);
      }
      static_cast<void>(cluster_.ask(at, {.change = change}));
    }
  }

  /// Restarts the nodes that have ended themselves, or have found no room.
  script supervise() {
    for (;; co_await runtime_.sleep(milliseconds{100}))
      faults_.enforce();
  }

  script change_members() {
    for (auto due = runtime_.now() + up_to(30'000);; co_await runtime_.sleep(milliseconds{500})) {
      const bool is_ruined = victim_ != nobody && cluster_.is_ruined(victim_);
      if (!is_ruined && (is_calm_ || runtime_.now() < due))
        continue;
      result_.ruined_disks += is_ruined ? 1 : 0;
      is_changing_members_ = true;
      const auto id = victim_ != nobody ? victim_ : any_node();
      if (options_.nodes > options_.shards.replicas && chance_.chance(25))
        co_await remove_and_add(id);
      else
        co_await replace(id);
      is_changing_members_ = false;
      due = runtime_.now() + up_to(30'000);
    }
  }

  script remove_and_add(peer_id id) {
    ++result_.faults[fault_kind::remove];
    co_await cluster_.remove(id);
    co_await runtime_.sleep(std::chrono::seconds{15}); // A late request would remove the new disk too.
    co_await cluster_.join_new_disk(id);
  }

  // Two operators may act at once. Then one must wait, or a group would lose its majority.
  script replace(peer_id id) {
    ++result_.faults[fault_kind::replace];
    const script* other = nullptr;
    if (victim_ == nobody && chance_.chance(40))
      other = &scripts_.emplace_back(cluster_.join_new_disk(peer_id{1 + id.value() % options_.nodes}));
    co_await cluster_.join_new_disk(id);
    while (other != nullptr && !other->done())
      co_await runtime_.sleep(milliseconds{100});
  }

  fault_plan drawn_plan() {
    auto kinds = sharded_faults::kinds();
    const std::set damage{fault_kind::lie, fault_kind::rot};
    std::erase_if(kinds, [&](fault_kind each) { return damage.contains(each); });
    auto plan = draw_plan(chance_, options_.nodes, sharded_faults_last, 1, kinds);
    for (auto& each : plan)
      if (each.what == fault_kind::fill) { // These logs grow slowly.
        each.amount /= 10;
        each.lasts *= 10;
      }
    add_member_faults(plan, chance_, options_.nodes, sharded_faults_last, {fault_kind::transfer});
    add_clock_faults(plan, chance_, options_.nodes, sharded_faults_last);
    for (auto each : draw_plan(chance_, options_.nodes, sharded_faults_last, victim_ != nobody ? 0.2 : 0, damage)) {
      each.node = victim_;
      plan.push_back(each);
    }
    return plan;
  }

  void crash_for_a_while(peer_id id) {
    fault f;
    f.what = chance_.chance(70) ? fault_kind::crash : fault_kind::kill;
    f.node = id;
    f.lasts = up_to(2000);
    faults_.strike(f);
  }

  /// Strikes a party of a move right behind a step: the group's leader, all its members, or any other leader.
  void strike_after(group_id group, sharding::operation_kind kind) {
    if (is_calm_ || !chance_.chance(kind == sharding::operation_kind::add_part ? 1 : 4))
      return;
    ++result_.crashes_after[kind];
    runtime_.after_steps(1 + chance_.below(12), [this, group] {
      const auto leader = cluster_.leader_of(group);
      const auto view = leader != nobody ? cluster_.view(leader) : nullptr;
      if (!view || !view->map->groups.contains(group) || view->map->moves.empty())
        return;
      const auto& move = view->map->moves.begin()->second;
      const std::array parties{group, group, move.from, move.to, no_group};
      const auto party = cluster_.leader_of(parties.at(chance_.below(parties.size())));
      if (chance_.chance(15))
        for (const auto& each : view->map->groups.at(group).members)
          crash_for_a_while(each.id);
      else if (party != nobody && chance_.chance(30))
        delay_for_a_while(party);
      else if (party != nobody)
        crash_for_a_while(party);
    });
  }

  /// What the node sends now arrives seconds late, behind what its successor does.
  void delay_for_a_while(peer_id id) {
    fault f;
    f.what = fault_kind::way;
    f.node = id;
    f.lasts = up_to(1500);
    f.quality = {milliseconds{1000}, milliseconds{4000}, 0, 0, false};
    for (f.other = peer_id{1}; f.other.value() <= options_.nodes; f.other = f.other.next())
      faults_.strike(f);
  }

  bool has_settled() {
    if (runtime_.now() < looks_at_)
      return false;
    looks_at_ = runtime_.now() + milliseconds{500};
    for (const auto& each : scripts_)
      each.demand();
    unsettled_ = is_changing_members_ ? "a change of members has not ended" : "";
    for (peer_id id{1}; id.value() <= options_.nodes && unsettled_.empty(); id = id.next())
      unsettled_ = why_unsettled(id);
    return unsettled_.empty();
  }

  std::string why_unsettled(peer_id id) {
    const auto view = cluster_.view(id);
    if (!view || view->map->configuration.joined.empty())
      return "node " + text(id) + " has no map";
    if (!cluster_.disk(id).unrepaired().empty())
      return "a log of node " + text(id) + " is not repaired";
    const auto& map = *view->map;
    if (map.shards_to_move() > 0)
      return text(map.shards_to_move()) + " shards are left to move";
    std::size_t replicas = 0;
    for (const auto& [group, each] : map.groups) {
      if (each.is_replaced || cluster_.ledger().inactive_copies(group) > 0)
        return "group " + text(group) + " is not deleted, or has an inactive copy";
      for (const auto& member : each.members) {
        if (cluster_.roster().find(member.id)->since != member.since)
          return "group " + text(group) + " has a replaced disk";
        replicas += member.id == id ? 1 : 0;
      }
      if (view->leader_of(group) != each.members.front().id)
        return "group " + text(group) + " is not led by its first member";
    }
    return replicas == cluster_.replicas_on_disk(id) ? "" : "node " + text(id) + " has other replicas than its groups";
  }

  void read_every_shard() {
    std::size_t answered = 0;
    for (shard_id shard = 0; shard < options_.shards.shards; ++shard)
      for (const auto what : {lab_operation::get, lab_operation::append})
        cluster_.submit(any_node(), {what, shard, "0", "end"}, [&](const auto& answer) { answered += answer ? 1 : 0; });
    runtime_.run_for(options_.peer.client_deadline + milliseconds{1000});
    if (answered != 2 * std::size_t{options_.shards.shards})
      throw story_failed{"a shard does not serve after the faults"};
  }

  dice chance_;
  sharded_cluster_options options_;
  sharded_run& result_;
  std::list<script> scripts_; ///< They outlive the runtime, which may still hold their handles.
  sharded_cluster cluster_;
  stage_runtime& runtime_ = cluster_.runtime();
  sharded_faults faults_{cluster_, options_.nodes};
  /// If there is one, only its disk is damaged or replaced: a group of three survives no second loss.
  peer_id victim_ = chance_.chance(50) ? any_node() : nobody;
  bool is_calm_ = false;
  bool is_changing_members_ = false;
  instant looks_at_ = runtime_.now() + sharded_faults_last + milliseconds{5000};
  std::string unsettled_;
};

} // namespace

sharded_run play_sharded(std::uint64_t seed) {
  sharded_run result;
  try {
    sharded_play{seed, result}.play();
  } catch (const story_failed& failure) {
    result.violation = failure.what();
  }
  return result;
}

} // namespace troupe
