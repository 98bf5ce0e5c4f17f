/// \file
/// Checks an operator's changes of shards and members, and makes the controller's command of them.
#pragma once

#include "actors/shards/map/planner.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "messages/membership.hpp"
#include "troupe/shards.hpp"

#include <expected>
#include <functional>

namespace troupe::sharding {

/// Returns whether that disk is a member of the cluster.
[[nodiscard]] bool is_in_roster(const membership& roster, const group_member& member);

/// Returns the nodes that are being drained, as for a removal: shards still move, and only replaced groups name them.
/// A silent node that re-replication has left out is not among them.
[[nodiscard]] std::set<group_member> draining_members(const shard_map& map);

/// Fails if a rebalance of all nodes must wait for a drain.
[[nodiscard]] std::expected<void, std::string> check_keeps_drain(const shard_change& change, const shard_map& map,
                                                                 const membership& roster);

/// Names each node of `change` with its disk. Otherwise returns why it cannot.
[[nodiscard]] std::expected<change_command, std::string> resolve(const shard_change& change, const membership& roster,
                                                                 std::uint32_t replicas);

/// Returns why a change of members would put shards at risk; empty if it does not.
[[nodiscard]] std::string why_unsafe(const member_change& change, const shard_map& map, const membership& roster,
                                     const std::function<replica_health(group_id, peer_id)>& health_of);

/// Plans a rebalance or a drain. Otherwise returns why it cannot. `replicas` counts before the first rebalance.
[[nodiscard]] std::expected<shard_plan, std::string> plan_change(const shard_change& change, shard_map map,
                                                                 cluster_facts facts, std::uint32_t replicas);

} // namespace troupe::sharding
