/// \file
/// The applier's actor. Each peer has one, so entries are applied in the order of the log.
#pragma once

#include "actors/applier/checkpoints.hpp"
#include "actors/placement.hpp"
#include "messages/program_version.hpp"
#include "messages/protocol.hpp"
#include "troupe/peer.hpp"

namespace troupe {

/// Returns whether an event-based actor runs a handler, or has a message to handle. Any thread may ask.
/// False for one that awaits a reply, and for any other kind of actor.
[[nodiscard]] bool is_busy(const caf::actor& service);

/// Returns `service` or `batch_service`. Null with a state machine.
[[nodiscard]] inline caf::actor service_of(const peer_parts& parts) {
  return parts.service ? caf::actor_cast<caf::actor>(parts.service) : caf::actor_cast<caf::actor>(parts.batch_service);
}

/// Runs `parts.machine`, or feeds the service and ends with that. States are built by way of `persister`.
[[nodiscard]] applier_actor spawn_applier(caf::actor_system& system, const peer_parts& parts,
                                          persister_actor persister, versioned_level supported,
                                          std::optional<checkpoints> on_disk = {},
                                          std::shared_ptr<finished_index> finished = std::make_shared<finished_index>());

} // namespace troupe
