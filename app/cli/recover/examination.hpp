/// \file
/// Reads a data directory for `troupe recover`, and changes nothing: not a byte, no lock, no file.
#pragma once

#include "app/cli/recover/disk_copy.hpp"
#include "persistence/file_system.hpp"
#include "persistence/log_inspection.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// What was found in a data directory.
struct examined_directory {
  disk_copy copy;
  log_inspection log;
  /// A new cluster was made of it before.
  bool is_given_up = false;
  /// The process whose node uses it meanwhile. Everything is then as it was at one moment.
  std::optional<std::uint64_t> used_by;
};

/// Reads all of it. Throws `storage_error` if a newer program wrote it, and `io_error` if this user may not read it.
[[nodiscard]] examined_directory examine(file_system& files, const std::string& directory);

} // namespace troupe
