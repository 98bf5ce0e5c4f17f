/// \file
/// The courier hands a leader's effects to the program's receiver, one at a time, until each is acknowledged.
#pragma once

#include "actors/peer/handles.hpp"
#include "troupe/node_port.hpp"
#include "troupe/peer.hpp"

namespace troupe {

/// Replaces the courier's receiver, or adds a watcher to the relay. `translate` makes the request for an effect.
struct effect_receiver {
  caf::actor handle;
  caf::message (*translate)(const effect&, bool is_remote) = [](const effect& one, bool) {
    return caf::make_message(one);
  };
};

/// Spawns a courier. It ends with `peer`. A request without a reply fails after `timeout`.
[[nodiscard]] caf::actor spawn_courier(caf::actor_system& system, const governed_peer& peer, duration timeout,
                                       placement where = placement::scheduled);

} // namespace troupe

TROUPE_LOCAL_MESSAGE(effect_receiver)
