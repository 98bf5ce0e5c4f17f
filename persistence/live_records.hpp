/// \file
/// Sums over the indexes of all groups, by segment. With them, no write or snapshot has to visit the other groups.
#pragma once

#include "persistence/group_log.hpp"

#include <cstdint>
#include <map>

namespace troupe {

/// Counts the records that some group's index points to. Whoever changes an index updates it.
class live_records {
public:
  /// Counts or uncounts all of one group's records.
  void add(const group_log& log);
  void remove(const group_log& log);

  /// Counts or uncounts one record of entries.
  void add(const record_place& place);
  void remove(const record_place& place);

  /// These return the oldest segment with such a record; at most `current`.
  [[nodiscard]] std::uint32_t oldest_with_entries(std::uint32_t current) const;
  [[nodiscard]] std::uint32_t oldest_with_start(std::uint32_t current) const;

  /// Returns the bytes of all records in the segments before `current`.
  [[nodiscard]] std::uint64_t bytes_before(std::uint32_t current) const;

private:
  /// Bytes by segment. No sum is 0.
  std::map<std::uint32_t, std::uint64_t> entries_;
  std::map<std::uint32_t, std::uint64_t> starts_;
};

} // namespace troupe
