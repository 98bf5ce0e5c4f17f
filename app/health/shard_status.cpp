#include "app/health/shard_status.hpp"

#include "actors/shards/map/placement_rules.hpp"
#include "actors/shards/map/repair_entries.hpp"
#include "app/health/group_health.hpp"
#include "app/health/placement_status.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace troupe::resp {

namespace {

/// Returns whether the member's disk was removed or replaced.
bool has_left(const shard_map& map, const peer_state& root, const group_member& member) {
  const auto now = std::ranges::find(root.members, member.id, &member_info::id);
  const auto is_successor = [&](const group_member& each) { return each.id == member.id && each.since > member.since; };
  return now == root.members.end() || now->role == member_role::invited
      || std::ranges::any_of(map.groups,
                             [&](const auto& each) { return std::ranges::any_of(each.second.members, is_successor); });
}

/// Adds the sizes, and the figures of the leader's replica. What is not known is null.
void add_group_figures(nlohmann::ordered_json& json, const sharding::shard_view& view, group_id id) {
  const auto size = size_of_group(view, id);
  json["keys"] = size ? nlohmann::ordered_json(size->keys) : nlohmann::ordered_json{};
  json["bytes"] = size ? nlohmann::ordered_json(size->bytes) : nlohmann::ordered_json{};
  const auto* reported = figures_at(view, id, live_leader_of(view, id));
  const auto figures = reported != nullptr ? *reported : sharding::replica_figures{};
  const auto add = [&](const char* name, std::uint64_t value) {
    json[name] = reported != nullptr ? nlohmann::ordered_json(value) : nlohmann::ordered_json{};
  };
  add("term", figures.term.value());
  add("commit", figures.commit.value());
  add("lag", figures.lag);
  add("leader_changes", figures.leader_changes);
  add("commit_count", figures.commit_count);
  add("commit_sum_us", figures.commit_sum_us);
  add("commands", figures.load.commands);
  add("queries", figures.load.queries);
}

nlohmann::ordered_json group_json(const sharding::shard_view& view, group_id id, const data_group& group) {
  const auto& map = *view.map;
  const auto leader = live_leader_of(view, id);
  nlohmann::ordered_json json{{"id", id.value()}, {"members", nlohmann::ordered_json::array()}, {"leader", nullptr}};
  for (const auto& each : group.members)
    json["members"].push_back(each.id.value());
  if (leader != nobody)
    json["leader"] = leader.value();
  json["joined"] = map.configuration.joined.contains(id);
  json["shards"] = std::ranges::count(map.owners, id);
  json["wanted"] = std::ranges::count(map.configuration.wanted, id);
  json["ranges"] = ranges_owned_by(map, id);
  add_group_figures(json, view, id);
  if (group.repair) {
    auto& repair = json["repair"] = {{"survivor", nullptr}, {"emptied", as_ranges(group.repair->emptied)}};
    if (group.repair->survivor != nobody)
      repair["survivor"] = group.repair->survivor.value();
  }
  return json;
}

// The diagnosis of all members names full disks and broken links.
void add_replica_problems(std::vector<cluster_problem>& problems, const sharding::shard_view& view,
                          const peer_state& root, group_id id) {
  const auto name = "group " + troupe::text(id);
  const auto leader = live_leader_of(view, id);
  // A group that gets its first shards lacks no copy yet.
  const bool needs_replicas =
      std::ranges::count(view.map->owners, no_group) == 0 && std::ranges::count(view.map->owners, id) > 0;
  const bool receives = std::ranges::any_of(view.map->moves, [id](const auto& each) { return each.second.to == id; });
  for (const auto& each : view.map->groups.at(id).members) {
    const auto health = view.health.at({id, each.id});
    const bool is_cut_off = view.cut_links.contains({leader, each.id}) || view.cut_links.contains({each.id, leader});
    if (health == sharding::replica_health::damaged)
      problems.push_back({"cannot_vote", each.id,
                          "node " + troupe::text(each.id) + " cannot vote in " + name + ": its log was damaged",
                          "keep it running: the group's leader repairs its log, if the others can elect one"});
    else if (health == sharding::replica_health::lagging && is_cut_off)
      problems.push_back({"lagging", each.id,
                          "node " + troupe::text(each.id) + " lags in " + name
                              + ": it is cut off from the leader, node " + troupe::text(leader),
                          "repair the network between them; the group serves meanwhile"});
    else if (health == sharding::replica_health::lagging)
      problems.push_back({"lagging", each.id, "node " + troupe::text(each.id) + " lags in " + name,
                          "if that lasts, check its disk, processor and network"});
    else if (health == sharding::replica_health::not_open && needs_replicas && !has_left(*view.map, root, each))
      problems.push_back(
          {"lagging", each.id,
           "node " + troupe::text(each.id) + " has not opened its replica of " + name + (receives ? " yet" : ""),
           std::string{receives ? "wait: a new replica takes some seconds; " : ""}
               + "if that lasts, check its log, and the room on its disk"});
  }
  const bool lacks_level = !has_feature(root.level, feature::shard_time_set_back);
  if (view.ahead.contains(id))
    problems.push_back(
        {"time_ahead", nobody, "the time of " + name + " is ahead of the clocks, so " + terms().early_deadlines,
         terms().sets_time_back + (lacks_level ? " from feature level 3 on:" : ", once the group has a shard"),
         lacks_level ? remedy::finish_upgrade : remedy::none});
}

} // namespace

nlohmann::ordered_json shards_json(const sharding::shard_view& view) {
  const auto& map = *view.map;
  nlohmann::ordered_json json{{"count", map.owners.size()},
                              {"replicas", map.replicas},
                              {"configuration", map.configuration.number},
                              {"to_move", map.shards_to_move()},
                              {"down", down_shards(view)},
                              {"groups", nlohmann::ordered_json::array()},
                              {"moves", nlohmann::ordered_json::array()}};
  json["zones"] = zones_json(view);
  json["pinned"] = map.notes.pinned;
  for (const auto& [id, group] : map.groups)
    json["groups"].push_back(group_json(view, id, group));
  for (const auto& [shard, move] : map.moves)
    if (move.from != no_group)
      json["moves"].push_back({{"shard", shard}, {"from", move.from.value()}, {"to", move.to.value()}});
  if (const auto& last = view.last_cancelled)
    json["last_cancelled"] = {{"shard", last->shard},
                              {"from", last->move.from.value()},
                              {"to", last->move.to.value()},
                              {"seconds_ago", last->seconds_ago},
                              {"why", last->why}};
  return json;
}

std::vector<cluster_problem> shard_problems(const sharding::shard_view& view, const peer_state& root) {
  std::vector<cluster_problem> problems;
  const auto& map = *view.map;
  std::set<peer_id> used;
  for (const auto& [id, group] : map.groups) {
    std::string members;
    std::size_t left = 0;
    for (const auto& each : group.members) {
      if (has_left(map, root, each))
        ++left;
      else
        members += (members.empty() ? "" : ", ") + troupe::text(each.id);
      used.insert(map.configuration.joined.contains(id) ? each.id : nobody);
    }
    if (!map.is_in_use(id))
      continue;
    const auto name = "group " + troupe::text(id);
    const auto shards = "its " + troupe::text(std::ranges::count(map.owners, id)) + " shards";
    const auto is_lost = [&](const group_member& each) { return sharding::is_declared_lost(map, each); };
    if (auto problem = leader_problem(view, root, id))
      problems.push_back(std::move(*problem));
    else if (std::ranges::any_of(group.members, is_lost))
      problems.push_back({"group_degraded", nobody,
                          std::string{name}.append(" lacks a lost node, until ").append(shards) + " have moved",
                          "stop none of the nodes " + members + " meanwhile"});
    else if (left > 0)
      problems.push_back({"group_degraded", nobody,
                          std::string{name}.append(" lacks a replaced disk, until ").append(shards) + " have moved",
                          "start the new node, and stop none of the nodes " + members + " meanwhile"});
    add_replica_problems(problems, view, root, id);
  }
  for (const auto id : view.full)
    problems.push_back(
        {"memory_full", id,
         "node " + troupe::text(id) + " is over its memory limit, so its shards refuse commands that take memory",
         "delete keys, " + terms().raise_memory + ", or add nodes and", remedy::rebalance});
  for (const auto& each : sharding::draining_members(map))
    used.insert(each.id);
  for (const auto& each : root.members) {
    if (map.groups.empty() || !view.connected.contains(each.id) || used.contains(each.id))
      continue;
    const auto text = "node " + troupe::text(each.id) + " holds no shards";
    if (map.notes.absent.contains(each.id))
      problems.push_back({"no_shards", each.id, text, "wait: it was silent, and gets shards again by itself"});
    else
      problems.push_back({"no_shards", each.id, text, "unless you are about to remove it,", remedy::rebalance});
  }
  for (auto& each : placement_problems(view, root))
    problems.push_back(std::move(each));
  return problems;
}

std::string why_groups_lag(const sharding::shard_view* view, const membership& roster) {
  if (view == nullptr || std::ranges::count(view->map->owners, no_group) > 0)
    return "the groups of the shards are not founded yet";
  for (const auto& [id, member] : roster.members)
    if (!member.is_invited() && !view->connected.contains(id))
      return "node " + troupe::text(id) + phrases::not_connected;
  for (const auto& [id, group] : view->map->groups) {
    if (!view->map->is_in_use(id))
      continue;
    if (live_leader_of(*view, id) == nobody)
      return "group " + troupe::text(id) + " has no leader";
    for (const auto& each : group.members) {
      if (!sharding::is_in_roster(roster, each))
        return "shards are still leaving the groups of the old disk of node " + troupe::text(each.id);
      if (view->behind.contains(each.id) || view->health.at({id, each.id}) == sharding::replica_health::lagging)
        return "the replicas of shards at node " + troupe::text(each.id) + " have not caught up";
    }
  }
  return {};
}

std::string why_replicas_lag(const sharding::shard_view* view, peer_id self) {
  if (view == nullptr || !view->connected.contains(self) || view->behind.contains(self))
    return "this node's replicas of shards have not caught up";
  for (const auto& [replica, health] : view->health)
    if (replica.second == self && health == sharding::replica_health::lagging && view->map->is_in_use(replica.first))
      return "this node lags in group " + troupe::text(replica.first);
  return {};
}

std::string why_no_transfer(const sharding::shard_view& view, const sharding::transfer_order& order) {
  const auto& groups = view.map->groups;
  const auto name = "group " + troupe::text(order.group);
  if (order.group != no_group && !groups.contains(order.group))
    return "there is no " + name + "; see " + terms().shard_status;
  if (!view.connected.contains(order.from))
    return order.group != no_group ? name + " has no leader; see " + terms().status
                                   : "node " + troupe::text(order.from) + phrases::not_connected;
  if (order.to != nobody) {
    const auto heir = "node " + troupe::text(order.to);
    if (!view.health.contains({order.group, order.to}))
      return heir + " is no member of " + name;
    if (order.to != order.from && !view.ready.contains({order.group, order.to}))
      return heir + " could not serve " + name + " at once: it is away, has not caught up, or its disk is full";
    return {};
  }
  for (const auto& each : groups) {
    const auto id = each.first;
    const auto can_succeed = [&](const group_member& member) {
      return member.id != order.from && view.ready.contains({id, member.id});
    };
    if ((order.group == no_group ? view.leader_of(id) == order.from : id == order.group)
        && std::ranges::none_of(each.second.members, can_succeed))
      return "no other member of group " + troupe::text(id) + " could serve at once; see " + terms().status;
  }
  return {};
}

std::size_t held_shards(const sharding::shard_view& view) {
  return static_cast<std::size_t>(
      std::ranges::count_if(view.map->owners, [&](group_id owner) { return view.replicas.contains(owner); }));
}

} // namespace troupe::resp
