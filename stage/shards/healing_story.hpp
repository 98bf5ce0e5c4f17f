/// \file
/// A run in which a cluster must heal by itself. Random faults are mostly too short for that.
#pragma once

#include "stage/cluster/world.hpp"

namespace troupe {

/// Eight nodes in four zones serve clients. A shard is moved by hand before a rebalance. Then nodes of two zones are
/// silent, and nothing may move (I43). Then a zone is lost: its shards must get new copies, and its nodes must get
/// shards again when they return (L15).
[[nodiscard]] run_result play_healing(std::uint64_t seed);

} // namespace troupe
