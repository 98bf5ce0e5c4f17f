#include "app/commands/geo/geo_areas.hpp"

#include "app/commands/geo/geo_numbers.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::commands::geo {

namespace {

struct bounds {
  double west;
  double east;
  double south;
  double north;
};

/// Of a shape that reaches less than a quarter around the earth.
bounds bounds_of(const shape& of) {
  const auto at = of.center;
  const double up = degrees(of.half_height / earth_radius);
  // Meridians are nearest to each other at the side that is nearer to a pole.
  const double narrowest = at.latitude < 0 ? at.latitude - up : at.latitude + up;
  const double aside = degrees(of.half_width / earth_radius / cosine(radians(narrowest)));
  return {at.longitude - aside, at.longitude + aside, at.latitude - up, at.latitude + up};
}

/// How often the earth is to be halved so that a cell and its eight neighbours hold everything within `reach`, most
/// times.
unsigned halvings_for(double reach, double latitude) {
  constexpr double quarter_and_more = 20037726.37; // Half of the equator on maps of Mercator.
  if (reach == 0)
    return finest;
  int halvings = -1;
  for (; reach < quarter_and_more; reach *= 2)
    ++halvings;
  // Cells are narrower near the poles.
  const double from_equator = std::fabs(latitude);
  halvings -= (from_equator > 66 ? 1 : 0) + (from_equator > 80 ? 1 : 0);
  return static_cast<unsigned>(std::clamp(halvings, 1, static_cast<int>(finest)));
}

/// The cell that lies so many columns to the east and rows to the north, around the earth if need be.
cell neighbour(cell of, int east, int north) {
  const auto last = (std::uint32_t{1} << of.halvings) - 1;
  const auto moved = [&](std::uint32_t from, int by) {
    return by == 0 ? from : (from + static_cast<std::uint32_t>(by)) & last;
  };
  return {moved(of.column, east), moved(of.row, north), of.halvings};
}

bool has_all_around(cell middle, const bounds& wanted) {
  return neighbour(middle, 0, 1).north() >= wanted.north && neighbour(middle, 0, -1).south() <= wanted.south
      && neighbour(middle, 1, 0).east() >= wanted.east && neighbour(middle, -1, 0).west() <= wanted.west;
}

} // namespace

shape circle(position center, double radius) {
  return {center, false, radius, radius, radius};
}

shape box(position center, double width, double height) {
  const double half_width = width / 2;
  const double half_height = height / 2;
  return {center, true, half_width, half_height,
          std::sqrt(product(half_width, half_width) + product(half_height, half_height))};
}

std::optional<double> shape::distance_to(position at) const {
  if (is_box && distance_between(at.latitude, center.latitude) > half_height)
    return std::nullopt;
  const position abreast{center.longitude, at.latitude};
  if (least_distance_between(at, is_box ? abreast : center) > half_width)
    return std::nullopt;
  if (is_box && distance_between(at, abreast) > half_width)
    return std::nullopt;
  const double distance = distance_between(center, at);
  return is_box || distance <= reach ? std::optional{distance} : std::nullopt;
}

std::vector<score_range> ranges_of(const shape& searched) {
  auto halvings = halvings_for(searched.reach, searched.center.latitude);
  auto middle = cell_of(searched.center, halvings);
  bounds wanted{};
  if (halvings > 1) {
    wanted = bounds_of(searched);
    if (!has_all_around(middle, wanted))
      middle = cell_of(searched.center, --halvings);
  }
  // Sides that the shape does not reach are left out; where all cells are neighbours, there are none.
  const bool may_skip = halvings > 1;
  const bool skips_south = may_skip && middle.south() < wanted.south;
  const bool skips_north = may_skip && middle.north() > wanted.north;
  const bool skips_west = may_skip && middle.west() < wanted.west;
  const bool skips_east = may_skip && middle.east() > wanted.east;

  struct direction {
    int east;
    int north;
  };
  constexpr direction all[] = {{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  std::vector<score_range> ranges;
  std::optional<cell> last;
  for (const auto& to : all) {
    if ((to.north < 0 && skips_south) || (to.north > 0 && skips_north) || (to.east < 0 && skips_west)
        || (to.east > 0 && skips_east))
      continue;
    const auto each = neighbour(middle, to.east, to.north);
    if (last == each) // Around a small number of cells, neighbours on both sides are one.
      continue;
    last = each;
    const double size = std::ldexp(1, static_cast<int>(2 * (finest - halvings)));
    const auto number = static_cast<double>(each.number());
    ranges.push_back({number * size, (number + 1) * size});
  }
  return ranges;
}

} // namespace troupe::commands::geo
