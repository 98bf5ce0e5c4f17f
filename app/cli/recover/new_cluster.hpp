/// \file
/// Makes a new cluster of the best copy that is left of an old one.
///
/// Every member gets a new disk with the same data, and all of them are written as members that have founded the
/// cluster together: what a majority of them has from the first moment on is what any leader would have given the
/// others. The disks are new, and so is the cluster's id, so that no node of the old cluster is ever listened to.
///
/// In this order, so that at no moment nodes can start on both: the data of all members; then the old directories are
/// given up; then the identities of the new ones, without which no node starts there.
#pragma once

#include "app/cli/recover/disk_copy.hpp"
#include "persistence/file_system.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// What is to be made of what.
struct new_cluster {
  /// Of the new members, each with the directory that it gets.
  std::map<peer_id, std::string> members;
  std::string name;
  /// Whose data all of them get.
  disk_copy best;
  /// Directories of the old cluster, `best` among them.
  std::vector<std::string> old;
  /// The time of the recovery, in microseconds since 1970, if the program may emit effects. See `id_floor_entry`.
  std::optional<std::int64_t> id_floor_at = {};
};

/// Makes it. Returns the old directories that cannot be written, such as those of a backup: nodes could still start on
/// them. Throws `io_error` or `storage_error`, also if a node uses an old directory, and then the old directories are
/// as they were and nothing is left of what was written; and `std::runtime_error` with words for the user if it failed
/// later.
[[nodiscard]] std::vector<std::string> found_anew(file_system& files, const new_cluster& what);

} // namespace troupe
