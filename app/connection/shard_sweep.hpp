/// \file
/// The commands without a key that visit each shard: DBSIZE, KEYS, SCAN, RANDOMKEY, FLUSHDB and FLUSHALL.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Such a command waits for the connection's earlier ones, and later ones wait for it. It is not atomic.
/// For a client of Redis Cluster, the reads cover only this node's own slots.
[[nodiscard]] dispatch_result sweep_shards(const connection_call& c);

} // namespace troupe::resp
