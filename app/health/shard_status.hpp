/// \file
/// Groups and moves, as `TROUPE STATUS` shows them.
#pragma once

#include "actors/shards/map/shard_view.hpp"
#include "app/health/diagnosis.hpp"
#include "messages/membership.hpp"

#include <nlohmann/json_fwd.hpp>

namespace troupe::resp {

/// docs/reference/fields.md lists its fields.
[[nodiscard]] nlohmann::ordered_json shards_json(const sharding::shard_view& view);

[[nodiscard]] std::vector<cluster_problem> shard_problems(const sharding::shard_view& view, const peer_state& root);

/// Returns how many shards the groups of this node's replicas own.
[[nodiscard]] std::size_t held_shards(const sharding::shard_view& view);

/// Returns what keeps a shard from serving with all its replicas; empty if nothing does. `view` may be null.
[[nodiscard]] std::string why_groups_lag(const sharding::shard_view* view, const membership& roster);

/// Returns why a data group cannot count on this node's replica; empty if all can. `view` may be null.
[[nodiscard]] std::string why_replicas_lag(const sharding::shard_view* view, peer_id self);

/// Returns why the order cannot be executed; empty if it can.
[[nodiscard]] std::string why_no_transfer(const sharding::shard_view& view, const sharding::transfer_order& order);

} // namespace troupe::resp
