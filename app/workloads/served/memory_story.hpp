/// \file
/// The end of a limited run: one client takes the healed cluster from empty to full.
#pragma once

#include "app/workloads/served/memory_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <vector>

namespace troupe::served {

/// Checks I38, I40, I45 to I47 and L13, with or without shards. The limit must be lifted. Deletes all keys first.
void play_memory_story(redis_cluster& cluster, dice& chance, simulated_memory& memory, const memory_checker& seen,
                       const std::vector<peer_id>& healed);

} // namespace troupe::served
