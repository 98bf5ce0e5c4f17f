/// \file
/// Searches for moves of any shards after which all have their copies. It serves where `plan_successors` lacks budget.
#pragma once

#include "actors/shards/map/planner.hpp"

namespace troupe::sharding {

enum class capacity_verdict : std::uint8_t {
  fits,         ///< Some moves give all shards their copies.
  nothing_fits, ///< No moves do.
  unknown,      ///< The search has reached its bound.
};

struct capacity_plan {
  /// The next moves, which can run in any order. Unless all shards fit, they lead to the copies of some.
  shard_plan plan;
  capacity_verdict verdict = capacity_verdict::unknown;
};

/// A step looks at one shard in one placement.
inline constexpr std::uint64_t most_search_steps = 500'000;

/// Call it again when the moves have ended, and the nodes have reported their budget. It then comes closer each time.
/// No move passes a node's budget, or the zones' limit of `plan_successors`. A pinned shard only gets its missing
/// copies. The map must have no shard to move.
[[nodiscard]] capacity_plan plan_capacity(const shard_map& map, const cluster_facts& facts,
                                          const std::set<group_member>& leaving,
                                          std::uint64_t steps = most_search_steps);

/// Leaves each shard with its owner whose move was cancelled, and still lacks budget. Else no search could begin.
[[nodiscard]] shard_plan plan_without_blocked_moves(const shard_map& map, const cluster_facts& facts);

} // namespace troupe::sharding
