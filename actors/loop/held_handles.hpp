/// \file
/// Keeps an event loop from destroying a program's actor.
#pragma once

#include "actors/seam/seam.hpp"

#include <functional>

namespace troupe {

/// CAF destroys an actor on the thread that drops its last handle. That actor may own a node, and its destructor then
/// waits for the loop. So a loop calls this before it drops a handle that may be of a program's actor.
/// The actor then lives until `held_handles::release`. Outside a loop's turn this does nothing.
void hold_for_turn(const caf::strong_actor_ptr& actor);

void hold_for_turn(const auto& handle) {
  hold_for_turn(static_cast<const caf::strong_actor_ptr&>(caf::actor_cast<caf::strong_actor_ptr>(handle)));
}

/// Marks the actors that a loop may destroy itself.
struct loop_member {};

/// The handles that this thread holds during one turn.
namespace held_handles {

void begin_turn();

/// Drops the handles. A worker of CAF drops each that is its actor's last. `system` is the loop's.
/// `has_actors` returns whether the loop has any left. Otherwise `system` may be shutting down.
void release(caf::actor_system& system, const std::function<bool()>& has_actors);

} // namespace held_handles

} // namespace troupe
