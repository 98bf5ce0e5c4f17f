#include "stage/shards/placement_checker.hpp"

#include "messages/text.hpp"

#include <algorithm>

namespace troupe {

namespace {

std::set<peer_id> nodes_of_group(const shard_map& map, group_id group) {
  std::set<peer_id> nodes;
  if (const auto found = map.groups.find(group); found != map.groups.end())
    for (const auto& each : found->second.members)
      nodes.insert(each.id);
  return nodes;
}

/// Returns how many of `nodes` each zone has, the highest count first.
std::vector<std::size_t> counts_by_zone(const zone_names& zones, const std::set<peer_id>& nodes) {
  std::map<std::string, std::size_t> by_name;
  for (const auto id : nodes)
    ++by_name[zones.contains(id) ? zones.at(id) : "of node " + text(id)];
  std::vector<std::size_t> counts;
  counts.reserve(by_name.size());
  for (const auto& [name, count] : by_name)
    counts.push_back(count);
  std::ranges::sort(counts, std::greater{});
  return counts;
}

/// Returns whether the joined groups' nodes can form a group with at most `limit` members in each zone.
bool can_spread(const shard_map& map, std::size_t limit) {
  std::set<peer_id> nodes;
  for (const auto group : map.configuration.joined)
    nodes.merge(nodes_of_group(map, group));
  if (const auto& zones = map.notes.zones; !zones.empty()) // The map forgets the zone of a removed node.
    std::erase_if(nodes, [&](peer_id id) { return !zones.contains(id); });
  std::size_t members = 0;
  for (const auto count : counts_by_zone(map.notes.zones, nodes))
    members += std::min(count, limit);
  return members >= map.replicas;
}

/// Returns whether a node of the group is absent, or has another disk in a later group.
bool is_in_repair(const shard_map& map, group_id group) {
  return std::ranges::any_of(map.groups.at(group).members, [&](const group_member& member) {
    const auto replaces_it = [&](const group_member& each) { return each.id == member.id && each != member; };
    return map.notes.absent.contains(member.id) || std::ranges::any_of(map.groups, [&](const auto& other) {
             return std::ranges::any_of(other.second.members, replaces_it);
           });
  });
}

} // namespace

std::string broken_placement_rule(const shard_map& before, const shard_map& after) {
  const auto& zones = after.notes.zones;
  for (shard_id shard = 0; shard < after.owners.size(); ++shard) {
    const auto from = before.configuration.wanted[shard];
    const auto to = after.configuration.wanted[shard];
    const auto had = counts_by_zone(zones, nodes_of_group(before, from));
    const auto most = counts_by_zone(zones, nodes_of_group(after, to)).front();
    const bool stays = to == before.owners[shard]; // A move that is called off places no replica.
    if (!stays && (had.empty() || most > had.front()) && can_spread(after, most - 1))
      return "I43: shard " + text(shard) + " gets " + text(most) + " replicas in one zone, in group " + text(to);
    if (from != to && after.notes.pinned.contains(shard) && before.owners[shard] == from
        && after.configuration.joined.contains(from) && !is_in_repair(after, from))
      return "I43: shard " + text(shard) + " was moved by hand, and a plan takes it from group " + text(from);
  }
  auto given_up = after.notes.absent;
  std::erase_if(given_up, [&](peer_id id) { return before.notes.absent.contains(id); });
  return counts_by_zone(zones, given_up).size() > 1 ? "I43: one repair leaves out the nodes of several zones" : "";
}

} // namespace troupe
