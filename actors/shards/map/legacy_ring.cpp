// The ring placement of release 0.3. Old logs need it, and so does a cluster that is founded or runs without plans.
#include "actors/shards/map/controller.hpp"
#include "actors/shards/map/placement_rules.hpp"
#include "actors/shards/map/placer.hpp"
#include "messages/terms.hpp"

#include <algorithm>

namespace troupe::sharding {

// The nodes form a ring, and each leads a group with its next neighbours.
std::string controller::rebalance(const change_command& change) {
  const auto replicas = map_.replicas != 0 ? map_.replicas : change.replicas;
  auto ring = change.nodes;
  std::ranges::sort(ring);
  if (replicas == 0 || ring.size() < replicas)
    return too_few_nodes(replicas, ring.size());
  std::set<group_id> joined;
  std::vector<data_group> missing;
  for (std::size_t first = 0; first < ring.size(); ++first) {
    data_group group;
    for (std::size_t i = 0; i < replicas; ++i)
      group.members.push_back(ring[(first + i) % ring.size()]);
    const auto found =
        std::ranges::find_if(map_.groups, [&](const auto& each) { return each.second.members == group.members; });
    if (found != map_.groups.end())
      joined.insert(found->first);
    else
      missing.push_back(std::move(group));
  }
  if (missing.empty() && joined == map_.configuration.joined && map_.shards_to_move() > 0)
    return rebalance_under_way(map_);
  for (auto& group : missing) {
    map_.last_group = map_.last_group.next();
    map_.groups[map_.last_group] = std::move(group);
    joined.insert(map_.last_group);
  }
  for (auto& [id, group] : map_.groups)
    group.is_replaced = !joined.contains(id);
  map_.replicas = replicas;
  map_.configuration.wanted = balanced(map_.configuration.wanted, joined);
  map_.configuration.joined = std::move(joined);
  return {};
}

placer::output placer::ring_of(const std::set<peer_id>& nodes, const shard_map& map, const membership& roster,
                               std::uint32_t replicas) {
  auto command = resolve({.nodes = {nodes.begin(), nodes.end()}}, roster, replicas);
  if (!command)
    return {};
  command->based_on = map.configuration.number;
  return {encode(*command)};
}

// Below `feature::shard_plans`, a new disk takes its predecessor's place in the ring once it has joined.
placer::output placer::mend_ring(const shard_map& map, const membership& roster) const {
  std::set<peer_id> ring;
  bool has_new_disk = false;
  for (const auto id : map.configuration.joined)
    for (const auto& member : map.groups.at(id).members)
      if (const auto* now = roster.find(member.id); now != nullptr) {
        ring.insert(member.id);
        has_new_disk = has_new_disk || now->since > member.since;
      }
  auto out = has_new_disk ? ring_of(ring, map, roster, options_.replicas) : output{};
  const auto is_overdue = [this](peer_id id) {
    return has_been(id, false, options_.repair_after.value_or(duration{}));
  };
  if (options_.repair_after && std::ranges::any_of(ring, is_overdue))
    out.blocked = {"repairs need feature level 3",
                   "start the silent node or remove it; then " + terms().finish_upgrade};
  return out;
}

} // namespace troupe::sharding
