/// \file
/// Spawns an actor where it is to run. Where that is is decided in node.cpp alone, by measurement; every actor is
/// written for any place.
#pragma once

#include "actors/loop/loop_actor.hpp"
#include "troupe/peer.hpp"

#include <caf/all.hpp>

#include <utility>

namespace troupe {

/// `Actor` derives from `on_loop`. `Handle` is a typed handle that it implements.
template <class Actor, class Handle, class... Ts>
Handle spawn_at(caf::actor_system& system, placement where, Ts&&... args) {
  if (where == placement::scheduled)
    return caf::actor_cast<Handle>(system.spawn<Actor>(std::forward<Ts>(args)...));
  const auto place = where == placement::io ? event_loop::shared_by(system) : event_loop::of_its_own(system);
  return caf::actor_cast<Handle>(spawn_at_place<Actor>(place, std::forward<Ts>(args)...));
}

} // namespace troupe
