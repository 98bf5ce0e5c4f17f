/// \file
/// Entries that a leader writes only to advance the log's time.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe::resp {

/// Only an entry can expire keys or put held elements back. If no client writes, the leader submits such entries, at
/// most ten a second.
class clock_entries {
public:
  static constexpr auto between_entries = std::chrono::milliseconds{100};
  /// The interval between checks on a node that does not lead.
  static constexpr auto between_looks = std::chrono::seconds{1};

  static constexpr auto longest_wait = std::chrono::hours{1};

  /// Sets the time from which the store needs an entry, in milliseconds since 1970; 0: not at all.
  void set_due(std::int64_t due) { due_ = due; }
  /// Returns how long to wait until `is_due`; negative if no entry is needed.
  /// Never more than `longest_wait`: a deadline may lie beyond the range of timers.
  [[nodiscard]] std::chrono::milliseconds time_left(std::int64_t unix_now) const {
    using std::chrono::milliseconds;
    if (due_ == 0 || due_ < unix_now)
      return milliseconds{due_ == 0 ? -1 : 0};
    return std::min<milliseconds>(milliseconds{due_ - unix_now}, longest_wait) + milliseconds{1};
  }
  [[nodiscard]] bool is_due(std::int64_t unix_now) const { return due_ != 0 && due_ < unix_now; }

private:
  std::int64_t due_ = 0;
};

} // namespace troupe::resp
