/// \file
/// Spawns an actor where it is to run. Where that is is decided in node.cpp alone, by measurement; every actor is
/// written for any place.
#pragma once

#include "actors/loop/loop_actor.hpp"
#include "troupe/peer.hpp"

#include <caf/all.hpp>

#include <utility>

namespace troupe {

/// Spawns `Actor<Base>` with the base that the placement asks for. `Handle` is the typed handle it implements.
template <template <class> class Actor, class Handle, class... Ts>
Handle spawn_at(caf::actor_system& system, placement where, Ts&&... args) {
  using loop_actor = Actor<on_loop<typename Handle::base>>;
  switch (where) {
  case placement::detached:
    return caf::actor_cast<Handle>(
        spawn_at_place<loop_actor>(event_loop::of_its_own(system), std::forward<Ts>(args)...));
  case placement::io: return caf::actor_cast<Handle>(spawn_on_loop<loop_actor>(system, std::forward<Ts>(args)...));
  case placement::scheduled: break;
  }
  return caf::actor_cast<Handle>(system.spawn<Actor<typename Handle::base>>(std::forward<Ts>(args)...));
}

/// Does `work` within a message handler of `self`. It may take long: other actors in the same place go on meanwhile.
template <class Actor, class F>
decltype(auto) compute(Actor& self, F&& work) {
  if constexpr (requires { self.compute(std::forward<F>(work)); })
    return self.compute(std::forward<F>(work));
  else
    return std::forward<F>(work)();
}

} // namespace troupe
