#include "app/protocol/short_decimal.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>

namespace troupe::commands {

namespace {

using wide_number = __uint128_t;

constexpr std::uint64_t rounded_high_half(wide_number number) {
  return static_cast<std::uint64_t>((number + (wide_number{1} << 63)) >> 64);
}

/// Ten to the power of `decimal` is about `significand` times two to the power of `binary`.
struct power_of_ten {
  std::uint64_t significand = 0;
  int binary = 0;
  int decimal = 0;
};

constexpr power_of_ten ten_to(int decimal) {
  auto significand = wide_number{1} << 127;
  int binary = -63;
  for (int i = 0; i < std::max(decimal, -decimal); ++i) {
    significand = decimal > 0 ? significand / 16 * 10 : significand / 10;
    for (binary += decimal > 0 ? 4 : 0; significand >> 127 == 0; significand *= 2)
      --binary;
  }
  return {rounded_high_half(significand), binary, decimal};
}

// Another choice of powers would change the last digit of some numbers.
constexpr auto cached_powers = [] {
  std::array<power_of_ten, 79> all{};
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i] = ten_to(8 * static_cast<int>(i) - 300);
  return all;
}();

/// The numbers that read back as one double, in units of `1 / one` times ten to the power of `exponent`.
struct rounding_interval {
  wide_number top;
  wide_number width;
  wide_number above_value; ///< The distance from the double to `top`.
  wide_number one;
  int exponent;
};

rounding_interval interval_around(double value) {
  constexpr auto hidden_bit = std::uint64_t{1} << 52;
  const auto bits = std::bit_cast<std::uint64_t>(value);
  const auto biased = static_cast<int>(bits / hidden_bit);
  const auto quarters = 4 * (bits % hidden_bit + (biased != 0 ? hidden_bit : 0));
  const auto shift = std::countl_zero(quarters);
  const auto binary = std::max(biased, 1) - 1077 - shift + 64;
  const auto& power = *std::ranges::lower_bound(cached_powers, -60 - binary, {}, &power_of_ten::binary);
  const auto scaled = [&](std::uint64_t number) {
    return rounded_high_half(wide_number{number << shift} * power.significand);
  };
  // Scaling errs by up to one unit. Below a power of two, doubles lie twice as close.
  const auto top = scaled(quarters + 2) - 1;
  const auto bottom = scaled(quarters - (quarters == 4 * hidden_bit ? 1 : 2)) + 1;
  return {top, top - bottom, top - scaled(quarters), wide_number{1} << -(binary + power.binary), -power.decimal};
}

} // namespace

// Takes digits of the interval's top until they lie within it. Then lowers the last one towards the value.
short_decimal short_decimal_of(double value) {
  auto [rest, width, above_value, one, exponent] = interval_around(value);
  auto unit = one * 10'000'000'000;
  short_decimal found{0, exponent + 10};
  while (found.exponent >= exponent ? rest > width : rest >= width) {
    if (unit > one) {
      unit /= 10;
    } else {
      rest *= 10;
      width *= 10;
      above_value *= 10;
    }
    found = {10 * found.digits + static_cast<std::uint64_t>(rest / unit), found.exponent - 1};
    rest %= unit;
  }
  // NOLINTNEXTLINE(bugprone-infinite-loop): the check misses that `rest`, a structured binding, grows.
  for (; rest + unit <= width && 2 * rest + unit < 2 * above_value; rest += unit)
    --found.digits;
  return found;
}

} // namespace troupe::commands
