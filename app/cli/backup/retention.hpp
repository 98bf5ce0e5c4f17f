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

/// Returns the backups beside `newest` that exceed `keep`, the oldest first. `newest` counts, and is never among them.
/// A backup is a regular file with a dated name that Troupe has written. Throws `std::filesystem::filesystem_error`.
[[nodiscard]] std::vector<std::filesystem::path> surplus_backups(const std::filesystem::path& newest,
                                                                 std::uint64_t keep);

} // namespace troupe::backup
