/// \file
/// The persister writes the log and the votes. Group commit: waiting writes share one sync.
#pragma once

#include "actors/placement.hpp"
#include "messages/protocol.hpp"
#include "troupe/peer.hpp"

#include <memory>

namespace troupe {

/// Makes a persister over `store`, which no one else may use. Serves any number of groups. `has_log`: the store already
/// holds a recovered log, so its chores can wait until startup is over. If the disk `is_shared`, a plan that fails
/// ends only the peer that has asked for it.
[[nodiscard]] persister_actor spawn_persister(caf::actor_system& system, placement where,
                                              std::shared_ptr<storage> store, disk_worker_actor disk_worker,
                                              fatal_handler on_fatal, bool has_log = false, bool is_shared = false);

} // namespace troupe
