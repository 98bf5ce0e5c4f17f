/// \file
/// One step of copying forward: live records of one old segment, which a chore reads for the store.
#pragma once

#include "persistence/file_system.hpp"
#include "persistence/group_log.hpp"
#include "persistence/record_reader.hpp"

#include <cstdint>
#include <vector>

namespace troupe {

/// The live entries of one record, on their way to the log's end.
struct record_copy {
  group_id group;
  record_place from;
  entry_batch entries;
  record_place to = {}; ///< Set when the copy is written.
};

/// The store fills it, a chore calls `read` on another thread, and the store then calls `take`.
class copy_step {
public:
  copy_step(file_system& files, std::uint32_t segment) : files_{files}, segment_{segment} {}

  /// The segment to be emptied.
  [[nodiscard]] std::uint32_t segment() const { return segment_; }

  /// Returns how many more bytes of records the step wants. It reads about 1 MiB, or one larger record.
  [[nodiscard]] std::uint64_t wanted_bytes() const;

  /// Adds records of one group.
  void add(resolved_read records);

  /// Reads and verifies the records. Stops early at a passing shortage, such as of memory or descriptors.
  /// Throws at damage, as any read of entries does: a copy would hide it behind a new checksum.
  void read();

  /// Returns what was read, and releases the segment.
  [[nodiscard]] std::vector<record_copy> take();

private:
  file_system& files_;
  std::uint32_t segment_;
  std::uint64_t bytes_ = 0;
  std::vector<resolved_read> reads_;
  std::vector<record_copy> copies_;
};

} // namespace troupe
