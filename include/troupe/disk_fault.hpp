/// \file
/// Why a node cannot write to its disk, which then counts as full.
#pragma once

#include <cstdint>

namespace troupe {

/// Never renumbered. A node with several faults reports `missing_files`, or else the highest.
enum class disk_fault : std::uint8_t {
  none = 0,
  no_space = 1,
  no_inodes = 2, ///< The file system has space, but can hold no more files.
  quota = 3,     ///< The user's quota is used up.
  /// A file that the next start needs was deleted, emptied or replaced. This fault lasts until the node ends.
  missing_files = 4,
  no_descriptors = 5, ///< The process or the system is out of file descriptors. The disk itself is sound.
  file_too_large = 6, ///< A file would exceed the size limit of the process (`ulimit -f`) or of the file system.
};

} // namespace troupe
