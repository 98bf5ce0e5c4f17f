/// \file
/// Executes an operator's calls (admin.hpp) at an embedded node.
#pragma once

#include "actors/shard_extension.hpp"
#include "app/http/admin.hpp"

namespace troupe::http {

/// Knows a sharded node's groups. It passes an order on, or replies why not. `from` may be `nobody`: the leader.
using group_transferrer = caf::typed_actor<replies_to<sharding::transfer_order>::with<std::string>>;

/// Returns a handler that holds only handles and copies. So it may outlast the node.
[[nodiscard]] admin_handler admin_handler_of(const running_node& node, node_config config, group_transferrer groups);

} // namespace troupe::http
