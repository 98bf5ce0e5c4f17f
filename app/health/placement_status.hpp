/// \file
/// What the operator learns of zones, repairs and a planned rebalance.
#pragma once

#include "actors/shards/map/shard_view.hpp"
#include "app/health/diagnosis.hpp"

#include <nlohmann/json_fwd.hpp>

namespace troupe::resp {

/// Lists each zone with its nodes, and the shards that its loss would stop.
[[nodiscard]] nlohmann::ordered_json zones_json(const sharding::shard_view& view);

/// Returns the warnings about zones, and what keeps a repair from beginning.
[[nodiscard]] std::vector<cluster_problem> placement_problems(const sharding::shard_view& view, const peer_state& root);

/// Adds to the problem of an unreachable node whether the repair of its shards is due, under way or done.
void add_repair_state(cluster_problem& unreachable, const sharding::shard_view& view, audience reader);

/// Returns the result of a dry run as JSON: each group's shards and bytes now and afterwards, and what would move.
[[nodiscard]] std::string dry_run_json(const shard_result& result);

} // namespace troupe::resp
