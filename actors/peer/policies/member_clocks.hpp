/// \file
/// The wall clocks of a group's members, as one peer has measured them.
#pragma once

#include "troupe/configuration.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <optional>

namespace troupe {

/// Clocks agree if they differ by at most this many microseconds.
inline constexpr std::int64_t clock_tolerance = 500'000;

/// Returns the monotonic clock's value in microseconds.
[[nodiscard]] inline std::int64_t microseconds_at(instant at) {
  return at.time_since_epoch() / std::chrono::microseconds{1};
}

/// Bounds on a wall clock minus this peer's monotonic clock, in microseconds. They hold until that clock is set.
struct clock_range {
  std::int64_t least = 0;
  std::int64_t most = 0;

  /// Returns how far this clock is certainly ahead of `other`; negative if it is behind.
  [[nodiscard]] std::int64_t ahead_of(const clock_range& other) const {
    return least > other.most ? least - other.most : most < other.least ? most - other.least : 0;
  }
};

class member_clocks {
public:
  /// A reading counts for `max_age`.
  member_clocks(peer_id self, duration max_age) : self_{self}, max_age_{max_age} {}

  /// Records this peer's wall clock, read between `before` and `now`.
  void note_own(std::int64_t wall, instant before, instant now) {
    own_ = {wall - microseconds_at(now), wall - microseconds_at(before)};
  }
  /// Records a member's wall clock, read between `asked_at` and `now`. `wall` is 0 if its reply had no clock.
  void note(peer_id id, std::int64_t wall, instant asked_at, instant now);

  /// From now on all clocks count as that many microseconds later. See `log_offsets::clock`.
  void set_shift(std::int64_t shift) { shift_ = shift; }
  [[nodiscard]] std::int64_t shift() const { return shift_; }

  [[nodiscard]] std::int64_t own() const { return own_.least + shift_; }
  /// Returns nothing if the member has not reported a clock recently.
  [[nodiscard]] std::optional<clock_range> of(peer_id id, instant now) const;
  /// Returns the range that holds a majority's time, if a majority's clocks agree. A majority has reached `least`, and
  /// a majority has not passed `most`. If the others reply without clocks, this peer's clock is that time.
  [[nodiscard]] std::optional<clock_range> agreed(const configuration& members, instant now) const;
  /// Returns the time that a majority has certainly reached, whether or not its clocks agree. Nothing if too few have
  /// reported a clock recently.
  [[nodiscard]] std::optional<std::int64_t> reached(const configuration& members, instant now) const;
  /// Returns whether every voter has replied recently.
  [[nodiscard]] bool is_complete(const configuration& members, instant now) const;

private:
  struct reading {
    std::optional<clock_range> range;
    instant at;
  };

  [[nodiscard]] const reading* find(peer_id id, instant now) const;
  [[nodiscard]] bool has_only_own(instant now) const;

  peer_id self_;
  duration max_age_;
  clock_range own_;
  std::int64_t shift_ = 0;
  std::map<peer_id, reading> readings_;
};

} // namespace troupe
