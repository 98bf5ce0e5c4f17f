/// \file
/// `troupe shard`, and the moves that `troupe member remove` makes first.
#pragma once

#include "app/cli/options/program_options.hpp"
#include "app/cli/tool_client.hpp"

namespace troupe {

[[nodiscard]] exit_code run_shard(const shard_settings& settings);

/// Moves the replicas of `node` to other nodes, and waits for that. Does nothing in a cluster that is not sharded.
/// Prints why it fails.
[[nodiscard]] exit_code drain_node(tool_client& client, const node_status& status, peer_id node, duration timeout);

/// Returns the table of groups and moves, after an empty line. It is empty for a cluster that is not sharded.
[[nodiscard]] std::string shard_table_text(const node_status& status);

/// Returns a warning that says how many shards are down; empty if none is.
[[nodiscard]] std::string down_shards_warning(const node_status& status);

} // namespace troupe
