#include "app/commands/geo/geo_positions.hpp"

#include "app/commands/geo/geo_numbers.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace troupe::commands::geo {

namespace {

constexpr double last_standard_latitude = 90; // Of `letters_of`.

/// Each bit with a zero before it.
std::uint64_t spread(std::uint32_t bits) {
  std::uint64_t x = bits;
  x = (x | x << 16) & 0x0000ffff0000ffff;
  x = (x | x << 8) & 0x00ff00ff00ff00ff;
  x = (x | x << 4) & 0x0f0f0f0f0f0f0f0f;
  x = (x | x << 2) & 0x3333333333333333;
  return (x | x << 1) & 0x5555555555555555;
}

/// Every other bit, from the lowest on.
std::uint32_t gather(std::uint64_t x) {
  x &= 0x5555555555555555;
  x = (x | x >> 1) & 0x3333333333333333;
  x = (x | x >> 2) & 0x0f0f0f0f0f0f0f0f;
  x = (x | x >> 4) & 0x00ff00ff00ff00ff;
  x = (x | x >> 8) & 0x0000ffff0000ffff;
  return static_cast<std::uint32_t>(x | x >> 16);
}

/// In which of the equal parts from -`last` to `last` a number lies. `last` itself lies in one behind them.
std::uint32_t part_of(double number, double last, unsigned halvings) {
  return static_cast<std::uint32_t>(std::ldexp((number + last) / (last + last), static_cast<int>(halvings)));
}

/// Where a part begins.
double begin_of(std::uint64_t part, double last, unsigned halvings) {
  return -last + product(static_cast<double>(part) / static_cast<double>(1U << halvings), last + last);
}

/// What any number is as an integer. Redis leaves to the processor what negative numbers and large ones are, and this
/// is what they are on x86.
std::uint64_t whole(double number) {
  constexpr auto none = std::uint64_t{1} << 63;
  if (number >= -0x1p63 && number < 0x1p63)
    return static_cast<std::uint64_t>(static_cast<std::int64_t>(number));
  return number >= 0x1p63 && number < 0x1p64 ? static_cast<std::uint64_t>(number) : number > 0 ? 0 : none;
}

} // namespace

std::uint64_t cell::number() const {
  return spread(column) << 1 | spread(row);
}
double cell::west() const {
  return begin_of(column, last_longitude, halvings);
}
double cell::east() const {
  return begin_of(std::uint64_t{column} + 1, last_longitude, halvings);
}
double cell::south() const {
  return begin_of(row, last_latitude, halvings);
}
double cell::north() const {
  return begin_of(std::uint64_t{row} + 1, last_latitude, halvings);
}

cell cell_of(position at, unsigned halvings) {
  return {part_of(at.longitude, last_longitude, halvings), part_of(at.latitude, last_latitude, halvings), halvings};
}

double score_of(position at) {
  return static_cast<double>(cell_of(at, finest).number());
}

position position_of(double score) {
  const auto number = whole(score);
  const cell found{gather(number >> 1), gather(number), finest};
  return {std::clamp((found.west() + found.east()) / 2, -last_longitude, last_longitude),
          std::clamp((found.south() + found.north()) / 2, -last_latitude, last_latitude)};
}

std::string letters_of(position at) {
  constexpr std::string_view alphabet = "0123456789bcdefghjkmnpqrstuvwxyz";
  const auto number =
      cell{part_of(at.longitude, last_longitude, finest), part_of(at.latitude, last_standard_latitude, finest), finest}
          .number();
  std::string letters;
  for (int shift = 47; shift > 0; shift -= 5)
    letters += alphabet[number >> shift & 31];
  return letters += '0'; // Two bits are left, too few for a letter.
}

double radians(double degrees) {
  return product(degrees, std::numbers::pi / 180);
}
double degrees(double radians) {
  return radians / (std::numbers::pi / 180);
}

double distance_between(double latitude, double other) {
  return earth_radius * std::fabs(radians(other) - radians(latitude));
}

double distance_between(position one, position other) {
  const double across = sine((radians(other.longitude) - radians(one.longitude)) / 2);
  if (across == 0)
    return distance_between(one.latitude, other.latitude);
  const double latitude = radians(one.latitude);
  const double other_latitude = radians(other.latitude);
  const double along = sine((other_latitude - latitude) / 2);
  const double share = product(along, along) + product(cosine(latitude) * cosine(other_latitude) * across, across);
  return 2 * earth_radius * arcsine(std::min(std::sqrt(share), 1.0));
}

// The same formula, with series that end below the sine, cosine and arcsine. The margin is far beyond any rounding.
double least_distance_between(position one, position other) {
  const auto squared_sine_of_half = [](double angle) {
    const double half = std::fabs(angle) / 2;
    const double low = std::max(half - half * half * half * (1.0 / 6), 0.0);
    return low * low;
  };
  const auto low_cosine = [](double angle) { // Positive for all latitudes of the map.
    const double square = angle * angle;
    return 1 - square * (0.5 - square * (1.0 / 24 - square * (1.0 / 720)));
  };
  const double latitude = radians(one.latitude);
  const double other_latitude = radians(other.latitude);
  const double across = squared_sine_of_half(radians(other.longitude) - radians(one.longitude));
  const double share =
      squared_sine_of_half(other_latitude - latitude) + low_cosine(latitude) * low_cosine(other_latitude) * across;
  constexpr double margin = 0.001;
  return 2 * earth_radius * std::sqrt(share) - margin;
}

} // namespace troupe::commands::geo
