/// \file
/// The few decimal digits that identify a double.
#pragma once

#include <cstdint>

namespace troupe::commands {

/// The number `digits` times ten to the power of `exponent`.
struct short_decimal {
  std::uint64_t digits = 0;
  int exponent = 0;
};

/// Runs Grisu2 (Loitsch, PLDI 2010), as Redis 7.2 does. `value` must be positive and finite.
/// `std::to_chars` finds other digits for some numbers, so a script would miss members that Redis has stored.
[[nodiscard]] short_decimal short_decimal_of(double value);

} // namespace troupe::commands
