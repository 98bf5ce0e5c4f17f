/// \file
/// Who has locked a file? Finds out without locking it: a node that starts at that moment must not be refused.
#pragma once

#include <cstdint>
#include <istream>
#include <optional>
#include <string>

namespace troupe {

/// The process that holds the lock on the file with that inode, and that has written its id there, by a list of locks
/// as /proc/locks has it.
[[nodiscard]] std::optional<std::uint64_t> holder_in(std::istream& locks, std::uint64_t inode,
                                                     std::uint64_t written_id);

/// The process whose node uses a data directory. Nothing if there is none, or none that can be seen from here: a node
/// in another container, or on another machine.
[[nodiscard]] std::optional<std::uint64_t> user_of(const std::string& data_directory);

} // namespace troupe
