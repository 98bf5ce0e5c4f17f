// Places on earth, kept in sorted sets. Searching is in geo_search.cpp.
#include "app/commands/geo/geo_search.hpp"
#include "app/commands/table.hpp"

#include <cstdio>
#include <string>
#include <vector>

namespace troupe::commands {

namespace {

template <class... Values>
std::string printed(const char* format, Values... values) {
  std::string text(700, '\0'); // Two doubles with all their digits.
  text.resize(static_cast<std::size_t>(std::snprintf(text.data(), text.size(), format, values...)));
  return text;
}

void geoadd(call& c) {
  bool if_absent = false;
  bool if_present = false;
  bool counts_changes = false;
  std::size_t first = 2;
  for (; first < c.size(); ++first)
    if (c.is(first, "nx"))
      if_absent = true;
    else if (c.is(first, "xx"))
      if_present = true;
    else if (c.is(first, "ch"))
      counts_changes = true;
    else
      break;
  if ((c.size() - first) % 3 != 0 || (if_absent && if_present))
    call::refuse(syntax_error);
  std::vector<double> scores;
  for (auto i = first; i < c.size(); i += 3)
    scores.push_back(geo::score_of(position_at(c, i)));

  const auto* old = c.find<kv::sorted_set_value>(c[1]);
  const auto is_wanted = [&](const kv::sorted_set_value* in, std::size_t i) {
    const auto score = in != nullptr ? in->score(c[first + 3 * i + 2]) : std::nullopt;
    return score ? !if_absent && *score != scores[i] : !if_present;
  };
  bool is_changed = false;
  for (std::size_t i = 0; i < scores.size(); ++i)
    is_changed = is_changed || is_wanted(old, i);
  if (!is_changed)
    return c.reply.integer(0);
  std::int64_t added = 0;
  std::int64_t changed = 0;
  auto set = c.open<kv::sorted_set_value>(c[1]);
  for (std::size_t i = 0; i < scores.size(); ++i)
    if (is_wanted(&*set, i)) {
      ++changed;
      added += set->put(set.now(), c[first + 3 * i + 2], scores[i]) ? 1 : 0;
    }
  c.notify(event_class::sorted_set, "zadd");
  c.reply.integer(counts_changes ? changed : added);
}

std::optional<geo::position> position_of(const kv::sorted_set_value* in, std::string_view member) {
  const auto score = in != nullptr ? in->score(member) : std::nullopt;
  return score ? std::optional{geo::position_of(*score)} : std::nullopt;
}

void geodist(call& c) {
  if (c.size() > 5)
    call::refuse(syntax_error);
  const double unit = c.size() == 5 ? unit_at(c, 4) : 1;
  const auto* set = c.find<kv::sorted_set_value>(c[1]);
  const auto from = position_of(set, c[2]);
  const auto to = position_of(set, c[3]);
  if (from && to)
    reply_distance(c, geo::distance_between(*from, *to) / unit);
  else
    c.reply.null();
}

void geohash(call& c) {
  const auto* set = c.find<kv::sorted_set_value>(c[1]);
  c.reply.array(c.size() - 2);
  for (const auto member : c.arguments.subspan(2))
    if (const auto at = position_of(set, member))
      c.reply.bulk(geo::letters_of(*at));
    else
      c.reply.null();
}

void geopos(call& c) {
  const auto* set = c.find<kv::sorted_set_value>(c[1]);
  c.reply.array(c.size() - 2);
  for (const auto member : c.arguments.subspan(2))
    if (const auto at = position_of(set, member))
      reply_position(c, *at);
    else
      c.reply.null_array();
}

// clang-format off
constexpr command geo_table[] = {
    {.name = "geoadd", .arity = -5, .flags = write | denyoom, .keys = {key_at(1, updates)}, .run = geoadd,
     .summary = "Add places"},
    {.name = "geodist", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = geodist,
     .summary = "Get the distance between two places"},
    {.name = "geohash", .arity = -2, .flags = readonly, .keys = {key_at(1, reads)}, .run = geohash,
     .summary = "Get places as geohash.org writes them"},
    {.name = "geopos", .arity = -2, .flags = readonly, .keys = {key_at(1, reads)}, .run = geopos,
     .summary = "Get longitude and latitude of places"},
    {.name = "georadius", .arity = -6, .flags = write | denyoom,
     .keys = {key_at(1, reads), key_after("STORE", 6, overwrites), key_after("STOREDIST", 6, overwrites)},
     .run = georadius, .read_form = "georadius_ro", .summary = "Find places around a position"},
    {.name = "georadius_ro", .arity = -6, .flags = readonly, .keys = {key_at(1, reads)}, .run = georadius_ro,
     .summary = "Find places around a position"},
    {.name = "georadiusbymember", .arity = -5, .flags = write | denyoom,
     .keys = {key_at(1, reads), key_after("STORE", 5, overwrites), key_after("STOREDIST", 5, overwrites)},
     .run = georadiusbymember, .read_form = "georadiusbymember_ro", .summary = "Find places around a place"},
    {.name = "georadiusbymember_ro", .arity = -5, .flags = readonly, .keys = {key_at(1, reads)},
     .run = georadiusbymember_ro, .summary = "Find places around a place"},
    {.name = "geosearch", .arity = -7, .flags = readonly, .keys = {key_at(1, reads)}, .run = geosearch,
     .summary = "Find places within a circle or a box"},
    {.name = "geosearchstore", .arity = -8, .flags = write | denyoom,
     .keys = {key_at(1, overwrites), key_at(2, reads)}, .run = geosearchstore,
     .summary = "Store the places within a circle or a box"},
};
// clang-format on

} // namespace

geo::position position_at(const call& c, std::size_t i) {
  const double longitude = c.real(i);
  const geo::position at{longitude, c.real(i + 1)};
  if (!geo::is_on_map(at))
    call::refuse(printed("ERR invalid longitude,latitude pair %f,%f", at.longitude, at.latitude));
  return at;
}

double unit_at(const call& c, std::size_t i) {
  if (c.is(i, "m"))
    return 1;
  if (c.is(i, "km"))
    return 1000;
  if (c.is(i, "ft"))
    return 0.3048;
  if (c.is(i, "mi"))
    return 1609.34;
  call::refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
}

void reply_position(call& c, geo::position at) {
  c.reply.array(2);
  for (const double each : {at.longitude, at.latitude}) {
    auto text = printed("%.17f", each);
    text.erase(text.find_last_not_of('0') + 1);
    if (text.back() == '.')
      text.pop_back();
    if (c.reply.resp3())
      c.reply.raw("," + text + "\r\n");
    else
      c.reply.bulk(text);
  }
}

void reply_distance(call& c, double distance) {
  c.reply.bulk(printed("%.4f", distance));
}

const command_group geo_commands{"geo", geo_table};

} // namespace troupe::commands
