// Sorted sets: their members and scores, and the table of all their commands.
#include "app/commands/call.hpp"
#include "app/commands/collections/sorted_set_algebra.hpp"
#include "app/commands/collections/sorted_set_pops.hpp"
#include "app/commands/collections/sorted_set_ranges.hpp"
#include "app/commands/draws.hpp"
#include "app/commands/options.hpp"
#include "app/commands/scan.hpp"
#include "app/commands/table.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/numbers.hpp"
#include "messages/features.hpp"

#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::commands {

namespace {

using kv::sorted_set_value;

void say(call& c, std::optional<double> score) {
  if (score)
    c.reply.real(*score);
  else
    c.reply.null();
}

// -- writing
// -----------------------------------------------------------------------------------------------------------

struct add_options {
  bool if_absent = false;
  bool if_present = false;
  bool if_greater = false;
  bool if_less = false;
  bool counts_changed = false;
  bool increases = false;
};

/// What becomes of a member's score; nothing if it stays as it is, or is not there.
std::optional<double> new_score(const add_options& options, std::optional<double> old, double given) {
  if (old ? options.if_absent : options.if_present)
    return std::nullopt;
  if (!old)
    return given;
  const auto score = options.increases ? *old + given : given;
  if (std::isnan(score))
    call::refuse("ERR resulting score is not a number (NaN)");
  if ((options.if_greater && score <= *old) || (options.if_less && score >= *old))
    return std::nullopt;
  return score;
}

struct scored {
  double score;
  std::string_view member;
};

void add(call& c, const add_options& options, const std::vector<scored>& all) {
  const auto* found = c.find<sorted_set_value>(c[1]);
  std::optional<kv::opened<sorted_set_value>> value; // Opened for the first member that changes.
  std::int64_t added = 0;
  std::int64_t changed = 0;
  std::optional<double> last;
  for (const auto& each : all) {
    const auto old = value ? (*value)->score(each.member) : found != nullptr ? found->score(each.member) : std::nullopt;
    last = new_score(options, old, each.score);
    if (!last || last == old)
      continue;
    if (!value)
      value.emplace(c.db, c[1]);
    (*value)->put(value->now(), each.member, *last);
    (old ? changed : added) += 1;
  }
  if (value)
    c.notify(event_class::sorted_set, options.increases ? "zincr" : "zadd");
  if (options.increases)
    say(c, last);
  else
    c.reply.integer(options.counts_changed ? added + changed : added);
}

void add_given(call& c, add_options options) {
  std::size_t i = 2;
  for (; i < c.size(); ++i) {
    if (c.is(i, "nx"))
      options.if_absent = true;
    else if (c.is(i, "xx"))
      options.if_present = true;
    else if (c.is(i, "gt"))
      options.if_greater = true;
    else if (c.is(i, "lt"))
      options.if_less = true;
    else if (c.is(i, "ch"))
      options.counts_changed = true;
    else if (c.is(i, "incr"))
      options.increases = true;
    else
      break;
  }
  if (i == c.size() || (c.size() - i) % 2 != 0)
    call::refuse(syntax_error);
  if (options.if_absent && options.if_present)
    call::refuse("ERR XX and NX options at the same time are not compatible");
  if (options.if_absent + options.if_greater + options.if_less > 1)
    call::refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (options.increases && c.size() - i > 2)
    call::refuse("ERR INCR option supports a single increment-element pair");
  std::vector<scored> all;
  for (; i < c.size(); i += 2)
    all.push_back({c.real(i), c[i + 1]});
  add(c, options, all);
}

void zadd(call& c) {
  add_given(c, {});
}
void zincrby(call& c) {
  add_given(c, {.increases = true});
}

void zrem(call& c) {
  const auto* found = c.find<sorted_set_value>(c[1]);
  std::optional<kv::opened<sorted_set_value>> value; // Opened for the first member that is there.
  std::int64_t removed = 0;
  for (const auto member : c.arguments.subspan(2)) {
    if (!value && (found == nullptr || !found->score(member)))
      continue;
    if (!value)
      value.emplace(c.db, c[1]);
    removed += (*value)->erase(value->now(), member) ? 1 : 0;
  }
  if (value)
    c.notify(event_class::sorted_set, "zrem");
  c.reply.integer(removed);
}

// -- reading
// -----------------------------------------------------------------------------------------------------------

void zcard(call& c) {
  const auto* value = c.find<sorted_set_value>(c[1]);
  c.reply.integer(value != nullptr ? value->size() : 0);
}

void zscore(call& c) {
  const auto* value = c.find<sorted_set_value>(c[1]);
  say(c, value != nullptr ? value->score(c[2]) : std::nullopt);
}

void zmscore(call& c) {
  const auto* value = c.find<sorted_set_value>(c[1]);
  c.reply.array(c.size() - 2);
  for (const auto member : c.arguments.subspan(2))
    say(c, value != nullptr ? value->score(member) : std::nullopt);
}

bool ranks_with_score(command_words arguments) {
  return arguments.size() > 3;
}

void reply_rank(call& c, bool is_reversed) {
  if (c.size() > 4)
    call::refuse(wrong_arity(is_reversed ? "zrevrank" : "zrank"));
  given_option with_score;
  read_options(c, 3, {{with_score, {"withscore"}}});
  const auto* value = c.find<sorted_set_value>(c[1]);
  const auto rank = value != nullptr ? value->rank(c[2]) : std::nullopt;
  if (!rank)
    return with_score ? c.reply.null_array() : c.reply.null();
  if (with_score)
    c.reply.array(2);
  c.reply.integer(is_reversed ? value->size() - 1 - *rank : *rank);
  if (with_score)
    c.reply.real(value->at(*rank).score);
}

void zrank(call& c) {
  reply_rank(c, false);
}
void zrevrank(call& c) {
  reply_rank(c, true);
}

void zrandmember(call& c) {
  const auto options = c.size() > 2 ? draw_options_of(c, "withscores") : draw_options{};
  const auto* value = c.find<sorted_set_value>(c[1]);
  if (c.size() == 2)
    return value != nullptr ? c.reply.bulk(value->at(c.draw(value->size())).member) : c.reply.null();
  // From the last place down, as Redis replies with all.
  reply_drawn(c, options, value != nullptr ? value->size() : 0, [&](std::uint64_t place) {
    const auto each = value->at(value->size() - 1 - place);
    c.reply.bulk(each.member);
    if (options.with_values)
      c.reply.real(each.score);
  });
}

void zscan(call& c) {
  const auto cursor = scan_cursor_of(c, 2);
  const auto* value = c.find<sorted_set_value>(c[1]);
  if (value == nullptr)
    return reply_empty_scan(c);
  const auto options = scan_options_of(c, 2);
  reply_scanned(c, options.count, [&](std::uint64_t count, scan_page& page) {
    const auto see = [&](const sorted_set_value::entry& each) {
      page.visit();
      if (options.pattern && !options.pattern->matches(each.member))
        return;
      page.add(each.member);
      const auto as_text = !value->is_small() ? text_of
          : c.has_level(feature::redis_7_2)   ? short_text_of
                                              : plain_text_of;
      page.add(as_text(each.score));
    };
    return value->scan(cursor, count, see, options.form, c.has_level(feature::hashed_score_maps));
  });
}

// clang-format off
constexpr command sorted_sets_table[] = {
    {.name = "bzmpop", .arity = -5, .flags = write | blocking, .keys = {counted_keys(2, pops)},
     .run = pop_first_members, .summary = "Take members from the first sorted set that has any; wait for them"},
    {.name = "bzpopmax", .arity = -3, .flags = write | noscript | blocking | fast, .keys = {key_range(1, -2, pops)},
     .run = pop_first_members, .summary = "Take the member with the highest score; wait for one"},
    {.name = "bzpopmin", .arity = -3, .flags = write | noscript | blocking | fast, .keys = {key_range(1, -2, pops)},
     .run = pop_first_members, .summary = "Take the member with the lowest score; wait for one"},
    {.name = "zadd", .arity = -4, .flags = write | denyoom | fast, .keys = {key_at(1, updates)}, .run = zadd,
     .summary = "Add members to a sorted set, or change their scores"},
    {.name = "zcard", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = zcard,
     .summary = "Get the number of members of a sorted set"},
    {.name = "zcount", .arity = 4, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = zcount,
     .summary = "Count the members with scores in a range"},
    {.name = "zdiff", .arity = -3, .flags = readonly, .keys = {counted_keys(1, reads)}, .run = zdiff,
     .summary = "Get the members of a sorted set that others do not have"},
    {.name = "zdiffstore", .arity = -4, .flags = write | denyoom,
     .keys = {key_at(1, overwrites), counted_keys(2, reads)}, .run = zdiffstore,
     .summary = "Store the members of a sorted set that others do not have"},
    {.name = "zincrby", .arity = 4, .flags = write | denyoom | fast, .keys = {key_at(1, modifies)}, .run = zincrby,
     .summary = "Add to a member's score"},
    {.name = "zinter", .arity = -3, .flags = readonly, .keys = {counted_keys(1, reads)}, .run = zinter,
     .summary = "Get the members that all of some sorted sets have"},
    {.name = "zintercard", .arity = -3, .flags = readonly, .keys = {counted_keys(1, reads)}, .run = zintercard,
     .summary = "Count the members that all of some sorted sets have"},
    {.name = "zinterstore", .arity = -4, .flags = write | denyoom,
     .keys = {key_at(1, overwrites), counted_keys(2, reads)}, .run = zinterstore,
     .summary = "Store the members that all of some sorted sets have"},
    {.name = "zlexcount", .arity = 4, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = zlexcount,
     .summary = "Count the members in a range of members"},
    {.name = "zmpop", .arity = -4, .flags = write, .keys = {counted_keys(1, pops)}, .run = pop_first_members,
     .summary = "Take members from the first sorted set that has any"},
    {.name = "zmscore", .arity = -3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = zmscore,
     .summary = "Get the scores of several members"},
    {.name = "zpopmax", .arity = -2, .flags = write | fast, .keys = {key_at(1, pops)}, .run = zpopmax,
     .summary = "Take the members with the highest scores"},
    {.name = "zpopmin", .arity = -2, .flags = write | fast, .keys = {key_at(1, pops)}, .run = zpopmin,
     .summary = "Take the members with the lowest scores"},
    {.name = "zrandmember", .arity = -2, .flags = readonly | seeded, .keys = {key_at(1, reads)}, .run = zrandmember,
     .summary = "Get any members of a sorted set", .tips = varying},
    {.name = "zrange", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = zrange,
     .summary = "Get a part of a sorted set"},
    {.name = "zrangebylex", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = zrangebylex,
     .summary = "Get the members in a range of members"},
    {.name = "zrangebyscore", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = zrangebyscore,
     .summary = "Get the members with scores in a range"},
    {.name = "zrangestore", .arity = -5, .flags = write | denyoom, .keys = {key_at(1, overwrites), key_at(2, reads)},
     .run = zrangestore, .summary = "Store a part of a sorted set"},
    {.name = "zrank", .arity = -3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = zrank,
     .has_newer_option = ranks_with_score, .summary = "Get how many members come before one"},
    {.name = "zrem", .arity = -3, .flags = write | fast, .keys = {key_at(1, deletes)}, .run = zrem,
     .summary = "Remove members from a sorted set"},
    {.name = "zremrangebylex", .arity = 4, .flags = write, .keys = {key_at(1, deletes)}, .run = zremrangebylex,
     .summary = "Remove the members in a range of members"},
    {.name = "zremrangebyrank", .arity = 4, .flags = write, .keys = {key_at(1, deletes)}, .run = zremrangebyrank,
     .summary = "Remove the members in a range of ranks"},
    {.name = "zremrangebyscore", .arity = 4, .flags = write, .keys = {key_at(1, deletes)}, .run = zremrangebyscore,
     .summary = "Remove the members with scores in a range"},
    {.name = "zrevrange", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = zrevrange,
     .summary = "Get a part of a sorted set, from the highest score down"},
    {.name = "zrevrangebylex", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = zrevrangebylex,
     .summary = "Get the members in a range of members, from the last"},
    {.name = "zrevrangebyscore", .arity = -4, .flags = readonly, .keys = {key_at(1, reads)}, .run = zrevrangebyscore,
     .summary = "Get the members with scores in a range, from the highest down"},
    {.name = "zrevrank", .arity = -3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = zrevrank,
     .has_newer_option = ranks_with_score, .summary = "Get how many members come behind one"},
    {.name = "zscan", .arity = -3, .flags = readonly, .keys = {key_at(1, reads)}, .run = zscan,
     .summary = "Go through the members of a sorted set", .tips = varying},
    {.name = "zscore", .arity = 3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = zscore,
     .summary = "Get the score of a member"},
    {.name = "zunion", .arity = -3, .flags = readonly, .keys = {counted_keys(1, reads)}, .run = zunion,
     .summary = "Get the members that any of some sorted sets has"},
    {.name = "zunionstore", .arity = -4, .flags = write | denyoom,
     .keys = {key_at(1, overwrites), counted_keys(2, reads)}, .run = zunionstore,
     .summary = "Store the members that any of some sorted sets has"},
};
// clang-format on

} // namespace

const command_group sorted_set_commands{"sorted-set", sorted_sets_table};

} // namespace troupe::commands
