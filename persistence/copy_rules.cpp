#include "persistence/copy_rules.hpp"

#include "messages/mutant_names.hpp"
#include "persistence/record.hpp"

#include <algorithm>
#include <limits>

namespace troupe {

namespace {

constexpr std::uint64_t start_record_bytes = record_bytes(start_payload_bytes);

/// A busy group's next snapshot usually frees so many segments without any copy.
constexpr std::uint64_t tolerated_dead_segments = 4;

/// On a full disk, one dead byte is worth copying so many live ones.
constexpr std::uint64_t urgent_copies_per_dead = 4;

} // namespace

log_usage measure_usage(const live_records& live,
                        const std::map<std::uint32_t, std::shared_ptr<segment_in_use>>& segments,
                        std::uint32_t oldest) {
  const auto current = segments.rbegin()->first;
  log_usage usage;
  usage.live_bytes = live.bytes_before(current);
  std::uint64_t used_bytes = 0;
  for (auto each = segments.lower_bound(oldest); each->first < current; ++each)
    used_bytes += each->second->used_bytes;
  usage.dead_bytes = used_bytes - std::min(used_bytes, usage.live_bytes);
  return usage;
}

bool is_worth_copying(const log_usage& usage, std::uint64_t segment_bytes, bool is_short) {
  if (TROUPE_MUTANT(idle_group_keeps_segments))
    return false;
  if (is_short)
    return usage.dead_bytes >= std::max(usage.live_bytes / urgent_copies_per_dead, segment_bytes / 2);
  return usage.dead_bytes > usage.live_bytes + tolerated_dead_segments * segment_bytes;
}

bool can_empty(const std::unordered_map<group_id, group_log>& groups, std::uint32_t segment, const room_left& room) {
  std::uint64_t bytes = 0;
  auto largest = start_record_bytes;
  for (const auto& [group, log] : groups) {
    bytes += log.start_segment() != 0 ? start_record_bytes : 0;
    for (const auto& place : log.places_in(segment, std::numeric_limits<std::uint64_t>::max())) {
      bytes += record_bytes(place.payload_bytes);
      largest = std::max(largest, record_bytes(place.payload_bytes));
    }
  }
  if (bytes <= std::max(room.in_current, room.in_next))
    return true;
  // No record is split, so up to one record's size stays unused in the current segment.
  return largest <= room.in_next && bytes + largest <= room.in_current + room.in_next;
}

} // namespace troupe
