/// \file
/// Chooses the groups' members, and each shard's group. The controller applies the result, and knows none of the rules.
#pragma once

#include "actors/shards/map/controller.hpp"

#include <limits>

namespace troupe::sharding {

/// What the planning node knows of the cluster. All of it may be outdated.
struct cluster_facts {
  struct node {
    group_member disk;
    bool is_connected = true;
    std::uint64_t budget = std::numeric_limits<std::uint64_t>::max(); ///< The bytes that it can still take.
    bool inherits = false; ///< It is a new disk, and takes the shards of its old one whatever its `budget`.
  };

  std::map<peer_id, node> nodes; ///< Those that may hold shards.
  zone_names zones = {};
  std::vector<std::uint64_t> bytes = {}; ///< By shard. A missing one counts as empty.
  std::set<shard_id> cancelled = {};     ///< The shards whose move was cancelled within the last seconds.

  [[nodiscard]] bool has(const group_member& member) const;
  [[nodiscard]] bool is_connected(const group_member& member) const;
};

/// A node may pass its memory limit by more than twice this.
inline constexpr std::uint64_t spare_memory = std::uint64_t{32} << 20;

/// Returns the budget that a node needs while a shard of that size arrives.
[[nodiscard]] std::uint64_t memory_for_move(std::uint64_t bytes);

/// A node without a zone is a zone of its own.
[[nodiscard]] bool share_zone(const zone_names& zones, peer_id a, peer_id b);
/// Returns the most members that one zone has.
[[nodiscard]] std::size_t most_in_one_zone(const zone_names& zones, const member_list& members);
/// Returns the lowest `most_in_one_zone` that a group of `replicas` of these nodes can have.
[[nodiscard]] std::size_t zone_limit(const cluster_facts& facts, std::size_t replicas);

struct planned {
  shard_plan plan;
  std::size_t unplaced = 0; ///< The shards that had to move, and found no nodes with budget in the right zones.
};

/// Gives each node a group to lead, and evens out the groups' bytes. It keeps as many groups and shards as it can.
/// A pinned shard moves only if its group is replaced, or is too large with its pinned shards alone.
/// `facts` must have at least `replicas` nodes.
[[nodiscard]] planned plan_rebalance(const shard_map& map, const cluster_facts& facts, std::uint32_t replicas);

/// Moves only the shards of groups with a member in `leaving`. Each goes to a successor, where a connected node
/// takes that member's place. No zone gets more of a shard's replicas than `zone_limit`, or than one had before.
/// The map must have a joined group.
[[nodiscard]] planned plan_successors(const shard_map& map, const cluster_facts& facts,
                                      const std::set<group_member>& leaving);

/// Returns whether the plan changes the joined groups, or the group in which a shard is wanted.
[[nodiscard]] bool changes_placement(const shard_plan& plan, const shard_map& map);

} // namespace troupe::sharding
