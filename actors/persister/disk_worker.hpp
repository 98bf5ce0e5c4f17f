/// \file
/// The disk worker does the bulk I/O, so that no group commit waits for it. It reads old entries and prepares segments.
/// It writes, checks, sends and receives snapshots. Long jobs run a chunk at a time, so that short ones need not wait.
/// When it writes or checks a snapshot, it asks the persister for turns: see background_pace.hpp.
/// Views and `build` run on its `state_thread`, unless it is `scheduled`. All calls of the store stay on its own.
#pragma once

#include "actors/persister/persister.hpp"

namespace troupe {

/// If the disk `is_shared`, a failed read ends only the peer that has asked for it.
[[nodiscard]] disk_worker_actor spawn_disk_worker(caf::actor_system& system, placement where, fatal_handler on_fatal,
                                                  bool is_shared = false);

} // namespace troupe
