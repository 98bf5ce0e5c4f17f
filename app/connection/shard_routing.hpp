/// \file
/// Finds the shard of a client's command, in a sharded cluster.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Aims the connection's pipeline at the command's shard, and returns nothing: the command goes on as in any cluster.
/// Otherwise the command is refused, redirected, postponed, or has gone to all shards.
[[nodiscard]] std::optional<dispatch_result> route(const connection_call& c);

} // namespace troupe::resp
