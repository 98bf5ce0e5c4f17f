#include "persistence/live_records.hpp"

#include "persistence/record.hpp"
#include "troupe/assert.hpp"

#include <algorithm>

namespace troupe {

namespace {

using segment_sums = std::map<std::uint32_t, std::uint64_t>;

void subtract_bytes(segment_sums& sums, std::uint32_t segment, std::uint64_t bytes) {
  const auto at = sums.find(segment);
  TROUPE_ASSERT(at != sums.end() && at->second >= bytes, "a live record was counted");
  at->second -= bytes;
  if (at->second == 0)
    sums.erase(at);
}

std::uint32_t oldest_in(const segment_sums& sums, std::uint32_t current) {
  return sums.empty() ? current : std::min(sums.begin()->first, current);
}

} // namespace

void live_records::add(const group_log& log) {
  for (const auto& [segment, bytes] : log.bytes_by_segment())
    entries_[segment] += bytes;
  if (log.start_segment() != 0)
    starts_[log.start_segment()] += record_bytes(start_payload_bytes);
}

void live_records::remove(const group_log& log) {
  for (const auto& [segment, bytes] : log.bytes_by_segment())
    subtract_bytes(entries_, segment, bytes);
  if (log.start_segment() != 0)
    subtract_bytes(starts_, log.start_segment(), record_bytes(start_payload_bytes));
}

void live_records::add(const record_place& place) {
  entries_[place.segment] += record_bytes(place.payload_bytes);
}

void live_records::remove(const record_place& place) {
  subtract_bytes(entries_, place.segment, record_bytes(place.payload_bytes));
}

std::uint32_t live_records::oldest_with_entries(std::uint32_t current) const {
  return oldest_in(entries_, current);
}

std::uint32_t live_records::oldest_with_start(std::uint32_t current) const {
  return oldest_in(starts_, current);
}

std::uint64_t live_records::bytes_before(std::uint32_t current) const {
  std::uint64_t sum = 0;
  for (const auto* sums : {&entries_, &starts_})
    for (const auto& [segment, bytes] : *sums)
      sum += segment < current ? bytes : 0;
  return sum;
}

} // namespace troupe
