/// \file
/// Executes `node::snapshot` and `node::backup` on the caller's thread.
#pragma once

#include "actors/peer/handles.hpp"
#include "persistence/file_system.hpp"

#include <string>

namespace troupe {

/// Returns the snapshot's index once it is durable. Throws `std::runtime_error`.
log_index snapshot_now(const peer_actor& peer);

/// Returns the backup's index once its file is durable. Throws `std::runtime_error`, or what the state's view throws.
log_index back_up_now(const peer_actor& peer, file_system& files, const std::string& data_directory,
                      const std::string& path);

} // namespace troupe
