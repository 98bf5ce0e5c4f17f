/// \file
/// Where a search on earth looks: a circle or a rectangle, and the ranges of scores in which its members lie.
#pragma once

#include "app/commands/geo/geo_positions.hpp"

#include <optional>
#include <vector>

namespace troupe::commands::geo {

/// Lengths are in metres.
struct shape {
  position center;
  bool is_box;
  double half_width; ///< Of a circle, this and `half_height` are its radius.
  double half_height;
  double reach; ///< From the centre to what is farthest.

  /// How far from the centre a position is; nothing if it is not inside.
  [[nodiscard]] std::optional<double> distance_to(position at) const;
};

[[nodiscard]] shape circle(position center, double radius);
[[nodiscard]] shape box(position center, double width, double height);

/// Scores from `first` on, `end` excluded.
struct score_range {
  double first;
  double end;
};
/// All that is inside lies in these, which have other members, too. Their order is that of replies that are not sorted.
[[nodiscard]] std::vector<score_range> ranges_of(const shape& searched);

} // namespace troupe::commands::geo
