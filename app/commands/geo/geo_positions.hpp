/// \file
/// Positions on earth, and the scores that stand for them in sorted sets.
///
/// The earth, without its poles, is halved 26 times in each direction. The cell that a position lies in is a number of
/// 52 bits: those of the longitude and of the latitude by turns, that of the longitude first. A double holds it
/// exactly.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::commands::geo {

inline constexpr double last_longitude = 180;
inline constexpr double last_latitude = 85.05112878;
inline constexpr unsigned finest = 26;
inline constexpr double earth_radius = 6372797.560856; ///< In metres.

/// In degrees.
struct position {
  double longitude;
  double latitude;
};

[[nodiscard]] constexpr bool is_on_map(position at) {
  return at.longitude >= -last_longitude && at.longitude <= last_longitude && at.latitude >= -last_latitude
      && at.latitude <= last_latitude;
}

/// One of the cells after `halvings`, counted from west to east and from south to north.
struct cell {
  std::uint32_t column;
  std::uint32_t row;
  unsigned halvings;
  [[nodiscard]] bool operator==(const cell&) const = default;

  [[nodiscard]] std::uint64_t number() const;
  [[nodiscard]] double west() const;
  [[nodiscard]] double east() const;
  [[nodiscard]] double south() const;
  [[nodiscard]] double north() const;
};
[[nodiscard]] cell cell_of(position at, unsigned halvings);

[[nodiscard]] double score_of(position at);
/// The middle of the cell. Any score is one.
[[nodiscard]] position position_of(double score);
/// The 11 letters that geohash.org knows a position by.
[[nodiscard]] std::string letters_of(position at);

[[nodiscard]] double radians(double degrees);
[[nodiscard]] double degrees(double radians);
/// Between two parallels, in metres.
[[nodiscard]] double distance_between(double latitude, double other);
/// Along a great circle of a ball, in metres (the haversine formula).
[[nodiscard]] double distance_between(position one, position other);
/// Returns quickly what that distance is at least. Its last bits depend on the machine, so it may only save work.
[[nodiscard]] double least_distance_between(position one, position other);

} // namespace troupe::commands::geo
