/// \file
/// The relay fetches a replica's effects from its applier, and sends them to each watcher at that watcher's pace.
#pragma once

#include "actors/port/courier.hpp"

#include <cstddef>

namespace troupe {

/// Spawns a relay. It ends with `peer`. Each `effect_receiver` that it receives adds a watcher.
/// About `most_bytes` of effects may wait for each.
[[nodiscard]] caf::actor spawn_effect_relay(caf::actor_system& system, const governed_peer& peer,
                                            std::size_t most_bytes, placement where = placement::scheduled);

} // namespace troupe
