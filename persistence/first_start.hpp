/// \file
/// The first start of a directory that a restore has written.
///
/// Each restore founds a cluster of its own. Restoring one backup on three machines would give three leaders, although
/// the three nodes name each other as peers.
#pragma once

#include "persistence/data_directory.hpp"
#include "troupe/state_machine.hpp"

#include <string>
#include <vector>

namespace troupe {

/// Returns the path of the file that marks a restored directory until a node has started on it.
[[nodiscard]] std::string restored_mark(const std::string& directory);

/// Throws `storage_error` if the directory has that mark, and one of the `named` peers is not among its `members`.
/// It runs before the directory is opened, so that a refused start does not count as the first.
void check_first_start(file_system& files, const std::string& directory, const std::vector<peer_id>& members,
                       const std::vector<peer_id>& named);

/// Throws `storage_error` if the directory has that mark, and `machine` has a state on disk. That state would hide the
/// restored one. This also runs before the directory is opened.
void check_no_leftover_state(file_system& files, const std::string& directory, state_machine& machine);

/// Removes the mark, durably. Returns whether this is the first start of a restored directory.
[[nodiscard]] bool take_restored_mark(file_system& files, const data_directory& directory);

} // namespace troupe
