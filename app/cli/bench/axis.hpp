/// \file
/// From values to places in a drawing, and which values to write beside it.
#pragma once

#include <vector>

namespace troupe::bench {

/// One direction of a diagram.
struct axis {
  double low = 0; ///< Value at `from`.
  double high = 1;
  double from = 0; ///< Place of the lowest value; may be beyond `to`, since drawings count from the top.
  double to = 1;
  bool by_powers = false; ///< Each power of ten takes as much room.

  /// Where a value is drawn; one beyond the ends, at the end.
  [[nodiscard]] double place(double value) const;
  /// Round values within the axis, seven at most: 1, 2 or 5 times a power of ten apart, or such themselves.
  [[nodiscard]] std::vector<double> marks() const;
};

/// From zero to a round value that is not below `highest`.
[[nodiscard]] axis from_zero(double highest, double from, double to);

/// By powers of ten, with room for everything from `lowest` to `highest`, both above zero.
[[nodiscard]] axis by_powers(double lowest, double highest, double from, double to);

} // namespace troupe::bench
