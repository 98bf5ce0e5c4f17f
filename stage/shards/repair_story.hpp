/// \file
/// A run in which a data group loses its majority in the middle of a move, and the operator repairs it.
#pragma once

#include "stage/cluster/world.hpp"

namespace troupe {

/// Clients write throughout. The survivor may lag, diverge, or be lost too. The lost nodes stop, or run on behind a
/// partition. Others crash during the repair, and the lost ones return together. It fails unless every shard serves
/// again, and has kept what I44 demands.
[[nodiscard]] run_result play_repair(std::uint64_t seed);

} // namespace troupe
