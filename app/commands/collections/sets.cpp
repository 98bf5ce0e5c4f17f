// Sets: their members. What is made of several sets is in set_algebra.cpp.
#include "app/commands/call.hpp"
#include "app/commands/collections/set_algebra.hpp"
#include "app/commands/draws.hpp"
#include "app/commands/growth.hpp"
#include "app/commands/scan.hpp"
#include "app/commands/table.hpp"
#include "app/kv/values.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::set_value;

bool has(const set_value* set, std::string_view member) {
  return set != nullptr && set->contains(member);
}

void sadd(call& c) {
  const auto* found = c.find<set_value>(c[1]);
  std::optional<kv::opened<set_value>> set; // Opened for the first member that is new.
  std::int64_t added = 0;
  for (const auto member : c.arguments.subspan(2)) {
    if (!set && has(found, member))
      continue;
    if (!set)
      set.emplace(c.db, c[1]);
    added += (*set)->add(set->now(), member) ? 1 : 0;
  }
  if (set)
    c.notify(event_class::set, "sadd");
  c.reply.integer(added);
}

void srem(call& c) {
  const auto* found = c.find<set_value>(c[1]);
  std::optional<kv::opened<set_value>> set; // Opened for the first member that is there.
  std::int64_t removed = 0;
  for (const auto member : c.arguments.subspan(2)) {
    if (!set && !has(found, member))
      continue;
    if (!set)
      set.emplace(c.db, c[1]);
    removed += (*set)->erase(set->now(), member) ? 1 : 0;
  }
  if (set)
    c.notify(event_class::set, "srem");
  c.reply.integer(removed);
}

void smove(call& c) {
  const auto* source = c.find<set_value>(c[1]);
  if (source == nullptr)
    return c.reply.integer(0);
  const auto* target = c.find<set_value>(c[2]);
  const bool is_there = source->contains(c[3]);
  const bool is_new = !has(target, c[3]);
  if (is_there && c[1] != c[2]) {
    if (is_new) // A small set of integers may turn into text.
      c.require_growth(most_bytes_of_new_key + c[3].size() / 8
                       + (target == nullptr ? c[2].size() : 32 * std::min<std::uint64_t>(target->size(), 512)));
    {
      auto set = c.open<set_value>(c[1]);
      set->erase(set.now(), c[3]);
      c.notify(event_class::set, "srem");
    }
    if (is_new) {
      auto set = c.open<set_value>(c[2]);
      set->add(set.now(), c[3]);
      c.db.notify(event_class::set, "sadd", c[2]);
    }
  }
  c.reply.integer(is_there ? 1 : 0);
}

void scard(call& c) {
  const auto* set = c.find<set_value>(c[1]);
  c.reply.integer(set != nullptr ? set->size() : 0);
}

void sismember(call& c) {
  c.reply.integer(has(c.find<set_value>(c[1]), c[2]) ? 1 : 0);
}

void smismember(call& c) {
  const auto* set = c.find<set_value>(c[1]);
  c.reply.array(c.size() - 2);
  for (const auto member : c.arguments.subspan(2))
    c.reply.integer(has(set, member) ? 1 : 0);
}

void smembers(call& c) {
  const auto* set = c.find<set_value>(c[1]);
  reply_members(c, set != nullptr ? *set : set_value{});
}

void srandmember(call& c) {
  if (c.size() > 3)
    call::refuse(syntax_error);
  const auto options = c.size() > 2 ? draw_options_of(c) : draw_options{};
  const auto* set = c.find<set_value>(c[1]);
  if (c.size() == 2)
    return set != nullptr ? c.reply.bulk(set->at(c.draw(set->size()))) : c.reply.null();
  reply_drawn(c, options, set != nullptr ? set->size() : 0, [&](std::uint64_t place) { c.reply.bulk(set->at(place)); });
}

void spop(call& c) {
  if (c.size() > 3)
    call::refuse(syntax_error);
  const auto wanted = c.size() == 2
      ? 1
      : c.integer_within(2, 0, std::numeric_limits<std::int64_t>::max(), "ERR value is out of range, must be positive");
  const auto* found = c.find<set_value>(c[1]);
  if (found == nullptr && c.size() == 2)
    return c.reply.null();
  if (found == nullptr || wanted == 0)
    return c.reply.set(0);
  if (static_cast<std::uint64_t>(wanted) >= found->size() && c.size() > 2) {
    reply_members(c, *found);
    c.notify(event_class::set, "spop");
    c.erase(c[1]);
    return;
  }
  const auto count = static_cast<std::uint64_t>(wanted);
  c.require_scratch(count * sizeof(std::string)); // The limit of the reply bounds their bytes.
  std::vector<std::string> members;
  members.reserve(count);
  if (c.size() > 2)
    c.reply.set(count);
  for (const auto place : c.draw_different(count, found->size()))
    c.reply.bulk(members.emplace_back(found->at(place)));
  auto set = c.open<set_value>(c[1]);
  for (const auto& member : members)
    set->erase(set.now(), member);
  c.notify(event_class::set, "spop");
  constexpr std::uint64_t most_for_one = 5;
  if (c.size() == 2 || set->size() * most_for_one > count)
    return;
  // Where so few stay Redis makes a new set of them, which may be one of integers again.
  set_value rest;
  set->walk([&](std::string_view member) { return rest.add(set.now(), member), true; });
  *set = std::move(rest);
}

void sscan(call& c) {
  const auto cursor = scan_cursor_of(c, 2);
  const auto* set = c.find<set_value>(c[1]);
  if (set == nullptr)
    return reply_empty_scan(c);
  const auto options = scan_options_of(c, 2);
  reply_scanned(c, options.count, [&](std::uint64_t count, scan_page& page) {
    const auto see = [&](std::string_view member) {
      page.visit();
      if (options.pattern && !options.pattern->matches(member))
        return;
      page.add(member);
    };
    return set->scan(cursor, count, see, options.form);
  });
}

// clang-format off
constexpr command sets_table[] = {
    {.name = "sadd", .arity = -3, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = sadd,
     .summary = "Add members to a set"},
    {.name = "scard", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = scard,
     .summary = "Get the number of members of a set"},
    {.name = "sdiff", .arity = -2, .flags = readonly, .keys = {key_range(1, -1, reads)}, .run = sdiff,
     .summary = "Get the members of a set that others do not have", .tips = unordered},
    {.name = "sdiffstore", .arity = -3, .flags = write | denyoom,
     .keys = {key_at(1, overwrites), key_range(2, -1, reads)}, .run = sdiffstore,
     .summary = "Store the members of a set that others do not have"},
    {.name = "sinter", .arity = -2, .flags = readonly, .keys = {key_range(1, -1, reads)}, .run = sinter,
     .summary = "Get the members that all of some sets have", .tips = unordered},
    {.name = "sintercard", .arity = -3, .flags = readonly, .keys = {counted_keys(1, reads)}, .run = sintercard,
     .summary = "Count the members that all of some sets have"},
    {.name = "sinterstore", .arity = -3, .flags = write | denyoom,
     .keys = {key_at(1, updates), key_range(2, -1, reads)}, .run = sinterstore,
     .summary = "Store the members that all of some sets have"},
    {.name = "sismember", .arity = 3, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = sismember,
     .summary = "Return whether a set has a member"},
    {.name = "smembers", .arity = 2, .flags = readonly, .keys = {key_at(1, reads)}, .run = smembers,
     .summary = "Get all members of a set", .tips = unordered},
    {.name = "smismember", .arity = -3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = smismember,
     .summary = "Return which members a set has"},
    {.name = "smove", .arity = 4, .flags = write | fast, .keys = {key_at(1, pops), key_at(2, inserts)}, .run = smove,
     .summary = "Move a member to another set"},
    {.name = "spop", .arity = -2, .flags = write | fast | seeded, .keys = {key_at(1, pops)}, .run = spop,
     .summary = "Take any members out of a set", .tips = varying},
    {.name = "srandmember", .arity = -2, .flags = readonly | seeded, .keys = {key_at(1, reads)}, .run = srandmember,
     .summary = "Get any members of a set", .tips = varying},
    {.name = "srem", .arity = -3, .flags = write | fast, .keys = {key_at(1, deletes)}, .run = srem,
     .summary = "Remove members from a set"},
    {.name = "sscan", .arity = -3, .flags = readonly, .keys = {key_at(1, reads)}, .run = sscan,
     .summary = "Go through the members of a set", .tips = varying},
    {.name = "sunion", .arity = -2, .flags = readonly, .keys = {key_range(1, -1, reads)}, .run = sunion,
     .summary = "Get the members that any of some sets has", .tips = unordered},
    {.name = "sunionstore", .arity = -3, .flags = write | denyoom,
     .keys = {key_at(1, overwrites), key_range(2, -1, reads)}, .run = sunionstore,
     .summary = "Store the members that any of some sets has"},
};
// clang-format on

} // namespace

const command_group set_commands{"set", sets_table};

} // namespace troupe::commands
