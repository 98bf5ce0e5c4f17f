// GEOSEARCH, GEORADIUS and their kin.
#include "app/commands/geo/geo_search.hpp"

#include "app/commands/geo/geo_areas.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::sorted_set_value;

enum class distance_order : std::uint8_t { as_found, nearest_first, farthest_first };

struct area_search {
  std::optional<geo::position> center;
  std::optional<geo::shape> where; ///< Nothing only if there is no key to search in.
  double unit = 1;                 ///< Of distances in the reply, in metres.
  distance_order sorted = distance_order::as_found;
  std::int64_t count = 0; ///< 0: all.
  bool takes_any = false; ///< COUNT ends the search, whatever else is nearer.
  bool with_position = false;
  bool with_distance = false;
  bool with_score = false;
  std::optional<std::string_view> store;
  bool stores_distance = false;

  [[nodiscard]] bool with_details() const { return with_position || with_distance || with_score; }
};

/// Reads the options that all these commands have, and moves `i` to the option's end. Says whether it was one.
bool take_option(const call& c, std::size_t& i, area_search& into) {
  if (c.is(i, "withdist"))
    into.with_distance = true;
  else if (c.is(i, "withhash"))
    into.with_score = true;
  else if (c.is(i, "withcoord"))
    into.with_position = true;
  else if (c.is(i, "any"))
    into.takes_any = true;
  else if (c.is(i, "asc"))
    into.sorted = distance_order::nearest_first;
  else if (c.is(i, "desc"))
    into.sorted = distance_order::farthest_first;
  else if (c.is(i, "count") && i + 1 < c.size()) {
    into.count = c.integer(++i);
    if (into.count <= 0)
      call::refuse("ERR COUNT must be > 0");
  } else
    return false;
  return true;
}

geo::position member_at(const call& c, std::size_t i, const sorted_set_value& in) {
  const auto score = in.score(c[i]);
  if (!score)
    call::refuse("ERR could not decode requested zset member");
  return geo::position_of(*score);
}

/// Argument `i` as a radius, and the unit behind it.
double radius_at(const call& c, std::size_t i, area_search& into) {
  const double radius = c.real(i, "ERR need numeric radius");
  if (radius < 0)
    call::refuse("ERR radius cannot be negative");
  into.unit = unit_at(c, i + 1);
  return radius * into.unit;
}

// -- searching
// ---------------------------------------------------------------------------------------------------------

struct place {
  std::string_view member; ///< Valid until the next change.
  double score;
  geo::position at;
  double distance; ///< In the reply's unit.
};

std::vector<place> places_in(const call& c, const sorted_set_value& set, const area_search& wanted) {
  std::vector<place> found;
  const auto is_enough = [&] { return wanted.takes_any && std::cmp_equal(found.size(), wanted.count); };
  for (const auto& range : geo::ranges_of(*wanted.where)) {
    if (is_enough())
      break;
    set.walk(
        [&](const sorted_set_value::entry& each) {
          if (each.score >= range.end)
            return false;
          c.spend_on(each.member);
          const auto at = geo::position_of(each.score);
          if (const auto distance = wanted.where->distance_to(at)) {
            c.require_scratch(2 * sizeof(place));
            found.push_back({each.member, each.score, at, *distance / wanted.unit});
          }
          return !is_enough();
        },
        set.first_from(range.first, false));
  }
  // The nearest are wanted, if only some are.
  const bool is_limited = wanted.count != 0 && !wanted.takes_any;
  if (wanted.sorted == distance_order::farthest_first)
    std::stable_sort(found.begin(), found.end(),
                     [](const place& a, const place& b) { return a.distance > b.distance; });
  else if (wanted.sorted == distance_order::nearest_first || is_limited)
    std::stable_sort(found.begin(), found.end(),
                     [](const place& a, const place& b) { return a.distance < b.distance; });
  if (is_limited && std::cmp_greater(found.size(), wanted.count))
    found.resize(static_cast<std::size_t>(wanted.count));
  return found;
}

void store_places(call& c, const area_search& wanted, const std::vector<place>& found) {
  sorted_set_value made;
  for (const auto& each : found) {
    c.require_scratch_for(each.member, true);
    made.put(c.db.now(), each.member, wanted.stores_distance ? each.distance : each.score);
  }
  c.put(*wanted.store, std::move(made), event_class::sorted_set,
        c.is(0, "geosearchstore") ? "geosearchstore" : "georadiusstore");
  c.reply.integer(static_cast<std::uint64_t>(found.size()));
}

void carry_out(call& c, const area_search& wanted, const sorted_set_value* set) {
  if (wanted.takes_any && wanted.count == 0)
    call::refuse("ERR the ANY argument requires COUNT argument");
  const auto found = set != nullptr ? places_in(c, *set, wanted) : std::vector<place>{};
  if (wanted.store)
    return store_places(c, wanted, found);
  c.reply.array(found.size());
  for (const auto& each : found) {
    if (wanted.with_details())
      c.reply.array(1U + wanted.with_distance + wanted.with_score + wanted.with_position);
    c.reply.bulk(each.member);
    if (wanted.with_distance)
      reply_distance(c, each.distance);
    if (wanted.with_score)
      c.reply.integer(static_cast<std::int64_t>(each.score));
    if (wanted.with_position)
      reply_position(c, each.at);
  }
}

// -- the older commands: a circle, given by its place among the arguments
// ----------------------------------------------

void search_circle(call& c, bool by_member, bool may_store) {
  const auto* set = c.find<sorted_set_value>(c[1]);
  const std::size_t radius = by_member ? 3 : 4;
  area_search wanted;
  if (!by_member)
    wanted.center = position_at(c, 2);
  else if (set != nullptr)
    wanted.center = member_at(c, 2, *set);
  if (wanted.center)
    wanted.where = geo::circle(*wanted.center, radius_at(c, radius, wanted));
  for (auto i = radius + 2; i < c.size(); ++i) {
    const bool stores_distance = c.is(i, "storedist");
    if (take_option(c, i, wanted))
      continue;
    if (!may_store || i + 1 == c.size() || (!stores_distance && !c.is(i, "store")))
      call::refuse(syntax_error);
    wanted.store = c[++i];
    wanted.stores_distance = stores_distance;
  }
  if (wanted.store && wanted.with_details())
    call::refuse("ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
  carry_out(c, wanted, set);
}

// -- the newer ones: everything by name
// --------------------------------------------------------------------------------

/// Reads from argument `i` on, which comes behind the key that `set` is.
area_search search_of(const call& c, std::size_t i, const sorted_set_value* set, bool stores) {
  enum class by : std::uint8_t { nothing, member, position, radius, box };
  area_search wanted;
  auto center = by::nothing;
  auto form = by::nothing;
  double radius = 0;
  double width = 0;
  double height = 0;
  const auto may_be = [](by& present, by chosen) {
    const bool is_free = present == by::nothing || present == chosen;
    return is_free && (present = chosen, true);
  };
  for (; i < c.size(); ++i) {
    const auto left = c.size() - i - 1;
    if (take_option(c, i, wanted))
      continue;
    if (c.is(i, "frommember") && left >= 1 && may_be(center, by::member)) {
      ++i;
      wanted.center = set != nullptr ? member_at(c, i, *set) : geo::position{};
    } else if (c.is(i, "fromlonlat") && left >= 2 && may_be(center, by::position)) {
      wanted.center = position_at(c, i + 1);
      i += 2;
    } else if (c.is(i, "byradius") && left >= 2 && may_be(form, by::radius)) {
      radius = radius_at(c, i + 1, wanted);
      i += 2;
    } else if (c.is(i, "bybox") && left >= 3 && may_be(form, by::box)) {
      width = c.real(i + 1, "ERR need numeric width");
      height = c.real(i + 2, "ERR need numeric height");
      if (width < 0 || height < 0)
        call::refuse("ERR height or width cannot be negative");
      wanted.unit = unit_at(c, i + 3);
      width *= wanted.unit;
      height *= wanted.unit;
      i += 3;
    } else if (stores && c.is(i, "storedist"))
      wanted.stores_distance = true;
    else
      call::refuse(syntax_error);
  }
  if (stores && wanted.with_details())
    call::refuse("ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
  const std::string name{c[0]};
  if (center == by::nothing)
    call::refuse("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name);
  if (form == by::nothing)
    call::refuse("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name);
  wanted.where = form == by::radius ? geo::circle(*wanted.center, radius) : geo::box(*wanted.center, width, height);
  return wanted;
}

} // namespace

void georadius(call& c) {
  search_circle(c, false, true);
}
void georadius_ro(call& c) {
  search_circle(c, false, false);
}
void georadiusbymember(call& c) {
  search_circle(c, true, true);
}
void georadiusbymember_ro(call& c) {
  search_circle(c, true, false);
}

void geosearch(call& c) {
  const auto* set = c.find<sorted_set_value>(c[1]);
  carry_out(c, search_of(c, 2, set, false), set);
}

void geosearchstore(call& c) {
  const auto* set = c.find<sorted_set_value>(c[2]);
  auto wanted = search_of(c, 3, set, true);
  wanted.store = c[1];
  carry_out(c, wanted, set);
}

} // namespace troupe::commands
