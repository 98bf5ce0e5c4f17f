/// \file
/// The file `recovered` of a data directory. It names the last entry that a new cluster has taken over from an old one.
///
///     u64 term | u64 index | u32 CRC-32C of both
///
/// While the file exists, a state on disk beyond that entry is the old cluster's.
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/types.hpp"

#include <optional>
#include <string>

namespace troupe {

/// Returns the file's path.
[[nodiscard]] std::string recovered_mark(const std::string& directory);

/// Writes the mark, durably.
void write_recovered_mark(file_system& files, const std::string& directory, log_position last);

/// Returns nothing without a mark. Throws `storage_error` if the mark is damaged.
[[nodiscard]] std::optional<log_position> read_recovered_mark(file_system& files, const std::string& directory);

/// Removes the mark durably, if there is one.
void remove_recovered_mark(file_system& files, const std::string& directory);

} // namespace troupe
