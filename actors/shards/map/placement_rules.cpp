#include "actors/shards/map/placement_rules.hpp"

#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

std::string trouble_and_remedy(replica_health health) {
  switch (health) {
  case replica_health::not_connected: return "is not connected; start it, or see " + terms().repair_help;
  case replica_health::damaged: return "has a damaged log; start the group's nodes, or see troupe recover --help";
  case replica_health::disk_full: return "cannot write to its disk; " + terms().status + " names the cause";
  default:
    return std::string{"has not caught up"} + phrases::try_again + " in a few seconds, and see " + terms().status;
  }
}

} // namespace

bool is_in_roster(const membership& roster, const group_member& member) {
  const auto* found = roster.find(member.id);
  return found != nullptr && found->since == member.since;
}

std::set<group_member> draining_members(const shard_map& map) {
  if (map.shards_to_move() == 0)
    return {};
  std::set<group_member> draining;
  auto staying = map.notes.absent;
  for (const auto& [id, group] : map.groups)
    for (const auto& each : group.members)
      if (group.is_replaced)
        draining.insert(each);
      else
        staying.insert(each.id);
  std::erase_if(draining, [&](const group_member& each) { return staying.contains(each.id); });
  return draining;
}

std::expected<void, std::string> check_keeps_drain(const shard_change& change, const shard_map& map,
                                                   const membership& roster) {
  if (change.what == shard_change::kind::rebalance && change.nodes.empty())
    for (const auto& each : draining_members(map))
      if (is_in_roster(roster, each))
        return std::unexpected{"node " + text(each.id)
                               + " is giving up its shards, as for a removal; wait until they have moved. "
                               + "To keep it, name all nodes in the rebalance: " + terms().rebalance_nodes};
  return {};
}

std::expected<change_command, std::string> resolve(const shard_change& change, const membership& roster,
                                                   std::uint32_t replicas) {
  change_command command{change.what, change.groups, {}, change.shard, replicas};
  for (const auto id : change.nodes) {
    const auto* member = roster.find(id);
    if (member == nullptr || member->is_invited())
      return std::unexpected{"node " + text(id) + (member == nullptr ? " is not a member" : " has not joined yet")};
    command.nodes.push_back({id, member->since});
  }
  if (change.what == shard_change::kind::rebalance && change.nodes.empty())
    for (const auto& [id, member] : roster.members)
      if (!member.is_invited())
        command.nodes.push_back({id, member.since});
  return command;
}

std::string why_unsafe(const member_change& change, const shard_map& map, const membership& roster,
                       const std::function<replica_health(group_id, peer_id)>& health_of) {
  const auto* leaving = roster.find(change.id);
  if (leaving == nullptr || (change.what != member_change::kind::remove && change.what != member_change::kind::replace))
    return {};
  const group_member disk{change.id, leaving->since};
  const bool removes = change.what == member_change::kind::remove;
  // After a replacement, the groups still name the node's old disk.
  const auto is_affected = [&](const group_member& each) { return removes ? each.id == disk.id : each == disk; };
  for (const auto& [id, group] : map.groups) {
    if (std::ranges::none_of(group.members, is_affected)
        || (!map.configuration.joined.contains(id) && !map.is_in_use(id)))
      continue;
    if (removes)
      return "node " + text(change.id) + " holds shards in group " + text(id) + "; move them away first, "
          + terms().by_drain;
    auto left = group.members.size() - 1;
    std::string cause = "; a group needs three members to replace one";
    for (const auto& each : group.members) {
      if (each == disk || (is_in_roster(roster, each) && health_of(id, each.id) == replica_health::sound))
        continue;
      --left;
      cause = ", since node " + text(each.id) + ' ';
      if (is_in_roster(roster, each))
        cause += trouble_and_remedy(health_of(id, each.id));
      else
        cause += "has lost its disk; start its new one, and wait until " + terms().shard_status + " shows no move";
    }
    if (2 * left <= group.members.size())
      return "group " + text(id) + " would lack a majority without node " + text(change.id) + cause;
  }
  return {};
}

std::expected<shard_plan, std::string> plan_change(const shard_change& change, shard_map map, cluster_facts facts,
                                                   std::uint32_t replicas) {
  const bool drains = change.what == shard_change::kind::drain;
  const std::set<peer_id> named{change.nodes.begin(), change.nodes.end()};
  if (named.size() < change.nodes.size())
    return std::unexpected{"a node is named twice"};
  if (drains && (named.empty() || map.configuration.joined.empty()))
    return std::unexpected{named.empty() ? "no node is named" : "the groups are not founded yet"};
  std::set<group_member> leaving;
  for (const auto& [id, group] : map.groups)
    for (const auto& each : group.members)
      if (named.contains(each.id))
        leaving.insert(each);
  for (const auto id : named)
    if (!facts.nodes.contains(id) && std::ranges::count(leaving, id, &group_member::id) == 0)
      return std::unexpected{"node " + text(id) + " is not a member, or has not joined yet"};
  for (const auto& each : draining_members(map))
    if (facts.has(each) && drains)
      facts.nodes.erase(each.id);
  if (!named.empty())
    std::erase_if(facts.nodes, [&](const auto& each) { return named.contains(each.first) == drains; });
  // Re-replication has left these nodes out. They stay out until they return.
  const auto is_away = [&](peer_id id) { return facts.nodes.contains(id) && !facts.nodes.at(id).is_connected; };
  if (drains)
    std::erase_if(map.notes.absent, [&](peer_id id) { return named.contains(id); });
  else
    std::erase_if(map.notes.absent, [&](peer_id id) { return !named.empty() || !is_away(id); });
  for (const auto id : map.configuration.joined)
    for (const auto& each : map.groups.at(id).members)
      if (!drains && map.notes.absent.contains(each.id))
        return std::unexpected{"node " + text(each.id)
                               + " is not connected, and not all its shards were repaired; start it, or remove it"};
  std::erase_if(facts.nodes, [&](const auto& each) { return !drains && map.notes.absent.contains(each.first); });
  replicas = map.replicas != 0 ? map.replicas : replicas;
  if (facts.nodes.size() < replicas)
    return std::unexpected{too_few_nodes(replicas, facts.nodes.size())};
  auto [plan, unplaced] = drains ? plan_successors(map, facts, leaving) : plan_rebalance(map, facts, replicas);
  if (unplaced > 0)
    return std::unexpected{text(unplaced) + " shards find no connected nodes with room in suitable zones; "
                           + "start the nodes that are down, add one, or raise a memory limit"};
  if (!drains && !change.is_dry_run && !changes_placement(plan, map) && map.shards_to_move() > 0)
    return std::unexpected{rebalance_under_way(map)};
  return std::move(plan);
}

} // namespace troupe::sharding
