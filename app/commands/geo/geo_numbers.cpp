#include "app/commands/geo/geo_numbers.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>

namespace troupe::commands::geo {

namespace {

/// A number from 0 to less than 4, in units of 2^-126.
using fixed = unsigned __int128;
constexpr int fixed_bits = 126;
constexpr fixed one = fixed{1} << fixed_bits;
constexpr fixed half_pi = fixed{0x6487ed5110b4611a} << 64 | 0x62633145c06e0e68;

/// Of numbers whose product is less than 4, too low by at most a few units.
[[gnu::always_inline]] constexpr fixed times(fixed a, fixed b) {
  const fixed a_high = a >> 64;
  const fixed b_high = b >> 64;
  const fixed a_low = static_cast<std::uint64_t>(a);
  const fixed b_low = static_cast<std::uint64_t>(b);
  const fixed one_way = a_high * b_low;
  const fixed other_way = a_low * b_high;
  const fixed carry =
      ((a_low * b_low >> 64) + static_cast<std::uint64_t>(one_way) + static_cast<std::uint64_t>(other_way)) >> 64;
  return (a_high * b_high + (one_way >> 64) + (other_way >> 64) + carry) << 2;
}

fixed fixed_of(double number) {
  return static_cast<fixed>(number * static_cast<double>(one));
}
double double_of(fixed number) {
  return static_cast<double>(number) / static_cast<double>(one);
}

/// 1, 1/3!, 1/5!, ...: the series of the sine, without signs.
constexpr auto sine_series = [] {
  std::array<fixed, 16> all{one};
  for (std::size_t k = 1; k < all.size(); ++k)
    all[k] = all[k - 1] / (fixed{2} * fixed{k} * (fixed{2} * fixed{k} + 1));
  return all;
}();

/// 1, 1/2 / 3, 1/2 3/4 / 5, ...: the series of the arcsine.
constexpr auto arcsine_series = [] {
  std::array<fixed, 56> all{};
  auto factor = one;
  for (std::size_t k = 0; k < all.size(); ++k) {
    all[k] = factor / (2 * k + 1);
    factor -= factor / (2 * k + 2);
  }
  return all;
}();

/// How many terms of a series in `square` still make a difference, of as many as there are.
std::size_t terms_for(fixed square, std::size_t all) {
  constexpr int precision = 106;
  const int bits =
      std::countl_zero(static_cast<std::uint64_t>(square >> 64)) - (128 - fixed_bits); // It is below 2^-bits.
  return bits <= 0 ? all : std::min(all, static_cast<std::size_t>(precision / bits + 2));
}

/// Up to half a circle.
fixed fixed_sine(fixed angle) {
  if (angle > half_pi)
    angle = 2 * half_pi - angle;
  const auto square = times(angle, angle);
  fixed sum = 0;
  for (auto k = terms_for(square, sine_series.size()); k > 0; --k)
    sum = sine_series[k - 1] - times(square, sum);
  return times(angle, sum);
}

/// For numbers up to a half; `square` is the number's.
fixed fixed_arcsine(fixed number, fixed square) {
  fixed sum = 0;
  for (auto k = terms_for(square, arcsine_series.size()); k > 0; --k)
    sum = arcsine_series[k - 1] + times(square, sum);
  return times(number, sum);
}

/// The square root of what is at most a quarter.
fixed fixed_root(double of) {
  const double near = std::sqrt(of); // Rounded, as every machine does it. One step of Newton's doubles the bits.
  const auto root = fixed_of(near);
  const auto square = times(root, root);
  const auto exact = fixed_of(of);
  return square <= exact ? root + fixed_of(double_of(exact - square) / (2 * near))
                         : root - fixed_of(double_of(square - exact) / (2 * near));
}

// So small that the series' second term changes nothing.
constexpr double tiny = 0x1p-28;

} // namespace

double sine(double angle) {
  const double size = std::fabs(angle);
  return size < tiny ? angle : std::copysign(double_of(fixed_sine(fixed_of(size))), angle);
}

double cosine(double angle) {
  const auto size = fixed_of(std::fabs(angle));
  return size <= half_pi ? double_of(fixed_sine(half_pi - size)) : -double_of(fixed_sine(size - half_pi));
}

double arcsine(double of) {
  if (of < tiny)
    return of;
  if (of <= 0.5) {
    const auto number = fixed_of(of);
    return double_of(fixed_arcsine(number, times(number, number)));
  }
  // asin x = pi / 2 - 2 asin sqrt((1 - x) / 2)
  const double rest = (1 - of) / 2;
  return rest == 0 ? double_of(half_pi) : double_of(half_pi - 2 * fixed_arcsine(fixed_root(rest), fixed_of(rest)));
}

} // namespace troupe::commands::geo
