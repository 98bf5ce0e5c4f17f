/// \file
/// The service of a simulated peer. It shows each delivery to the checkers, and passes it on to a user's service.
#pragma once

#include "troupe/actors.hpp"
#include "troupe/dice.hpp"

#include <functional>

namespace troupe {

struct service_hooks {
  std::function<void(const applied_command&)> on_command;
  std::function<void(const installed_snapshot&)> on_snapshot;
  std::function<caf::actor()> next_service; ///< May be empty, or return null.
  std::function<void(duration)> spend;      ///< Lets the running actor compute for so long.
};

/// The player also takes a `duration` from anybody, as other work of that length.
[[nodiscard]] service_actor spawn_service_player(caf::actor_system& system, service_hooks hooks);

/// `chance` cuts each batch into smaller ones.
[[nodiscard]] batch_service_actor spawn_batch_player(caf::actor_system& system, service_hooks hooks, dice chance);

} // namespace troupe
