/// \file
/// Why a disk counts as full.
#pragma once

#include <cstdint>

namespace troupe {

/// Never renumbered. A node with several faults reports the highest.
enum class disk_fault : std::uint8_t {
  none = 0,
  no_space = 1,
  no_inodes = 2,     ///< The file system has space, but can hold no more files.
  quota = 3,         ///< The user's quota is used up.
  missing_files = 4, ///< A file that the next start needs was deleted. This fault lasts until the node ends.
};

} // namespace troupe
