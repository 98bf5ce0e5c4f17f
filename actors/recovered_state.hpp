/// \file
/// A state on disk that has outlived its cluster. See docs/decisions/0028-state-on-disk.md.
#pragma once

#include "messages/program_version.hpp"
#include "persistence/file_system.hpp"
#include "troupe/node.hpp"

#include <functional>
#include <string>

namespace troupe {

/// Throws `storage_error` if a recovery has made `directory`, and the state on disk is ahead of the recovered log.
/// Writes nothing. `machine` may be null.
/// Returns the `checkpoints::move_listener` that removes the recovery's mark. That is empty if no mark is needed.
[[nodiscard]] std::function<void(log_index)> check_recovered_state(file_system& files, const std::string& directory,
                                                                   state_machine* machine, versioned_level supported);

/// Executes `node::adopt_state`, with a checked `config`.
log_index found_on_state(file_system& files, const node_config& config, state_machine& machine);

} // namespace troupe
