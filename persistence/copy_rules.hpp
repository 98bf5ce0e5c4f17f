/// \file
/// When a log with several groups copies live records forward, so that its oldest segment can go.
///
/// Segments leave the log only at its beginning. So one idle group would keep all segments after its first entry.
/// A record is *live* while a group's index points to it, and *dead* afterwards.
#pragma once

#include "persistence/group_log.hpp"
#include "persistence/live_records.hpp"
#include "persistence/record_reader.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <unordered_map>

namespace troupe {

/// The records in a log's finished segments, from the oldest segment that is needed on.
/// Unused space at a segment's end is neither live nor dead, because copying would not remove it.
struct log_usage {
  std::uint64_t live_bytes = 0;
  std::uint64_t dead_bytes = 0;
};

/// Measures `segments` from `oldest` on. The last one is unfinished, and does not count.
[[nodiscard]] log_usage measure_usage(const live_records& live,
                                      const std::map<std::uint32_t, std::shared_ptr<segment_in_use>>& segments,
                                      std::uint32_t oldest);

/// Returns whether to empty the oldest segment.
///
/// Usually the dead bytes must exceed the live ones by four segments. So copies add at most as many bytes as the groups
/// write. If the disk `is_short` of room, a quarter of the live bytes and half a segment suffice.
[[nodiscard]] bool is_worth_copying(const log_usage& usage, std::uint64_t segment_bytes, bool is_short);

/// The room that a log still has on a full disk.
struct room_left {
  std::uint64_t in_current = 0; ///< Bytes at the end of the current segment.
  std::uint64_t in_next = 0;    ///< Bytes for records in the spare or the reserve; 0 if both are gone.
};

/// Returns whether all live records of `segment` fit, and the groups' starts as well.
/// Copying only some of them would take the last room, and give none back.
[[nodiscard]] bool can_empty(const std::unordered_map<group_id, group_log>& groups, std::uint32_t segment,
                             const room_left& room);

} // namespace troupe
