/// \file
/// Reads what is good of one group's log, and changes nothing.
#pragma once

#include "persistence/disk_identity.hpp"
#include "persistence/file_system.hpp"
#include "persistence/snapshot_file.hpp"
#include "troupe/entry.hpp"
#include "troupe/state_machine.hpp"

#include <functional>

namespace troupe {

/// Both functions throw `io_error` and `storage_error`.
struct log_source {
  file_system& files;
  std::string directory; ///< Of the log.
  disk_identity owner;
  group_id group;

  /// Returns the newest good snapshot; null if there is none.
  [[nodiscard]] std::shared_ptr<snapshot_file> newest_snapshot() const;
  /// Hands the entries from `next` to `last` to `take`, a few megabytes at a time.
  void read_entries(log_index next, log_index last, const std::function<void(std::vector<entry_batch>)>& take) const;
};

/// Applies a log as a node would, up to `last`. Throws if that fails.
void replay_log(const log_source& source, log_index last, const std::shared_ptr<state_machine>& machine);

} // namespace troupe
