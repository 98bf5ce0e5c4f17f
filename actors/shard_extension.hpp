/// \file
/// Makes a `running_node` sharded.
#pragma once

#include "actors/running_node.hpp"
#include "actors/shards/shard_actor.hpp"

#include <memory>

namespace troupe {

/// The node's `cluster` must be a `name_with_shards`, and its `max_feature_level` at least 2.
[[nodiscard]] std::shared_ptr<node_extension> make_shard_extension(sharding::setup shards);

/// Returns null unless the node is sharded, and runs.
[[nodiscard]] sharding::shard_handle shards_of(const running_node& node);

} // namespace troupe
