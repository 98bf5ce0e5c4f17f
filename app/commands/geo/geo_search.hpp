/// \file
/// What the commands on positions share, and those that search.
#pragma once

#include "app/commands/call.hpp"
#include "app/commands/geo/geo_positions.hpp"

#include <string_view>

namespace troupe::commands {

/// Arguments `i` and `i + 1` as longitude and latitude. Throws `refused` if they are none, or not on the map.
[[nodiscard]] geo::position position_at(const call& c, std::size_t i);
/// Argument `i`, a unit, in metres.
[[nodiscard]] double unit_at(const call& c, std::size_t i);
void reply_position(call& c, geo::position at);
/// In the unit that was asked for.
void reply_distance(call& c, double distance);

void georadius(call& c);
void georadius_ro(call& c);
void georadiusbymember(call& c);
void georadiusbymember_ro(call& c);
void geosearch(call& c);
void geosearchstore(call& c);

} // namespace troupe::commands
