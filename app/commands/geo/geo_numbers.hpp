/// \file
/// What distances on earth are computed with: the same to the last bit on every machine, which libm is not.
#pragma once

namespace troupe::commands::geo {

/// Rounded before anything is done with it. A compiler may join `a * b + c` into one step that rounds once, on machines
/// that have it.
[[nodiscard]] inline double product(double a, double b) {
  const volatile double rounded = a * b;
  return rounded;
}

// These are the doubles next to the true values (but for one case in some 2^40, where two are as good as equally near).
// glibc gives the same in 999 cases of a thousand, and else a neighbour.

/// Of an angle from -pi to pi.
[[nodiscard]] double sine(double angle);
[[nodiscard]] double cosine(double angle);
/// Of a number from 0 to 1.
[[nodiscard]] double arcsine(double of);

} // namespace troupe::commands::geo
