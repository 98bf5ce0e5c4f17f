/// \file
/// The files of `troupe backup --keep`.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace troupe::backup {

/// Returns a name such as troupe-20260131T020000.000Z.rdb. Such names sort by time.
[[nodiscard]] std::string dated_name(std::chrono::system_clock::time_point time);

struct older_backups {
  std::vector<std::filesystem::path> surplus; ///< Older than all that are kept. The oldest comes first.
  std::vector<std::filesystem::path> damaged; ///< These would be kept, but their checksum is wrong.
};

/// Reads the backups beside `newest` until `keep` are found whole. `newest` counts, and is in neither list.
/// A backup is a regular file with a dated name that Troupe has written. Throws `std::filesystem::filesystem_error`.
[[nodiscard]] older_backups review_backups(const std::filesystem::path& newest, std::uint64_t keep);

} // namespace troupe::backup
