// Lists.
#include "app/commands/call.hpp"
#include "app/commands/collections/list_pops.hpp"
#include "app/commands/table.hpp"
#include "app/kv/values.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace troupe::commands {

namespace {

using kv::list_value;

void push(call& c, list_end end) {
  auto list = c.open<list_value>(c[1]);
  for (const auto element : c.arguments.subspan(2))
    if (end == list_end::left)
      list->push_front(list.now(), element);
    else
      list->push_back(list.now(), element);
  c.notify(event_class::list, end == list_end::left ? "lpush" : "rpush");
  c.reply.integer(list->size());
}

void push_if_there(call& c, list_end end) {
  if (c.find<list_value>(c[1]) == nullptr)
    return c.reply.integer(0);
  push(c, end);
}

void lpush(call& c) {
  push(c, list_end::left);
}
void rpush(call& c) {
  push(c, list_end::right);
}
void lpushx(call& c) {
  push_if_there(c, list_end::left);
}
void rpushx(call& c) {
  push_if_there(c, list_end::right);
}

void pop(call& c, list_end end, std::string_view name) {
  if (c.size() > 3)
    call::refuse(std::string{"ERR wrong number of arguments for '"}.append(name).append("' command"));
  const bool has_count = c.size() == 3;
  const auto most = has_count
      ? c.integer_within(2, 0, std::numeric_limits<std::int64_t>::max(), "ERR value is out of range, must be positive")
      : 1;
  const auto* list = c.find<list_value>(c[1]);
  if (list == nullptr)
    return has_count ? c.reply.null_array() : c.reply.null();
  const auto count = std::min(static_cast<std::uint64_t>(most), list->size());
  if (has_count)
    c.reply.array(count);
  pop_elements(c, c[1], end, count);
}

void lpop(call& c) {
  pop(c, list_end::left, "lpop");
}
void rpop(call& c) {
  pop(c, list_end::right, "rpop");
}

/// All that take from the first of several lists, or move an element.
void pop_first_of(call& c) {
  const auto wanted = list_pop_of(c);
  c.check_timeout(wanted.timeout);
  if (pop_first(c, wanted))
    return;
  if (!wanted.timeout || !c.wait(*wanted.timeout))
    reply_none(c, wanted);
}

void llen(call& c) {
  const auto* list = c.find<list_value>(c[1]);
  c.reply.integer(list != nullptr ? list->size() : 0);
}

struct part {
  std::uint64_t begin;
  std::uint64_t end;
};

/// What lies from `first` to `last` in a list; negative ones count from its end.
part part_of(std::int64_t first, std::int64_t last, std::uint64_t list_size) {
  const auto size = static_cast<std::int64_t>(list_size);
  const auto begin = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
  const auto end = std::min(last < 0 ? last + size : last, size - 1) + 1;
  return begin < end ? part{static_cast<std::uint64_t>(begin), static_cast<std::uint64_t>(end)} : part{0, 0};
}

void lrange(call& c) {
  const auto first = c.integer(2);
  const auto last = c.integer(3);
  const auto* list = c.find<list_value>(c[1]);
  const auto wanted = list != nullptr ? part_of(first, last, list->size()) : part{0, 0};
  auto left = wanted.end - wanted.begin;
  c.reply.array(left);
  if (left > 0)
    list->items().walk(wanted.begin, [&](std::string_view element) {
      c.reply.bulk(element);
      return --left > 0;
    });
}

void ltrim(call& c) {
  const auto first = c.integer(2);
  const auto last = c.integer(3);
  const auto* found = c.find<list_value>(c[1]);
  if (found != nullptr) {
    const auto size = found->size();
    const auto kept = part_of(first, last, size);
    c.notify(event_class::list, "ltrim");
    if (kept.end - kept.begin < size
        || has_feature(c.all.context().level,
                       feature::ltrim_always_changes)) { // In Redis, any LTRIM counts as a change.
      auto list = c.open<list_value>(c[1]);
      list->erase(list.now(), kept.end, size - kept.end);
      list->erase(list.now(), 0, kept.begin);
    }
  }
  c.reply.ok();
}

/// The place that argument 2 means, if there is one.
std::optional<std::uint64_t> place_in(const call& c, const list_value& list) {
  const auto size = static_cast<std::int64_t>(list.size());
  auto place = c.integer(2);
  if (place < 0)
    place += size;
  return place >= 0 && place < size ? std::optional{static_cast<std::uint64_t>(place)} : std::nullopt;
}

void lindex(call& c) {
  const auto* list = c.find<list_value>(c[1]);
  const auto place = list != nullptr ? place_in(c, *list) : std::nullopt;
  if (place)
    c.reply.bulk(list->items().at(*place));
  else
    c.reply.null();
}

void lset(call& c) {
  const auto* found = c.find<list_value>(c[1]);
  if (found == nullptr)
    call::refuse(no_such_key);
  const auto place = place_in(c, *found);
  if (!place)
    call::refuse(out_of_range);
  auto list = c.open<list_value>(c[1]);
  list->replace(list.now(), *place, c[3]);
  c.notify(event_class::list, "lset");
  c.reply.ok();
}

void linsert(call& c) {
  const bool is_behind = c.is(2, "after");
  if (!is_behind && !c.is(2, "before"))
    call::refuse(syntax_error);
  const auto* found = c.find<list_value>(c[1]);
  if (found == nullptr)
    return c.reply.integer(0);
  std::uint64_t place = 0;
  const bool is_missing = found->items().walk(0, [&](std::string_view element) {
    c.spend_on(element);
    const bool is_pivot = element == c[3];
    place += is_pivot ? 0 : 1;
    return !is_pivot;
  });
  if (is_missing)
    return c.reply.integer(-1);
  auto list = c.open<list_value>(c[1]);
  list->insert(list.now(), is_behind ? place + 1 : place, c[4]);
  c.notify(event_class::list, "linsert");
  c.reply.integer(list->size());
}

/// How far a search for equal elements goes, and which of them it finds.
struct search {
  bool is_backwards = false;
  std::uint64_t skipped = 0;  ///< Equal elements passed over first.
  std::uint64_t most = 0;     ///< Found ones; 0: all.
  std::uint64_t compared = 0; ///< Elements looked at; 0: all.
};

/// The places of elements that equal `wanted`, in the order in which they are met.
std::vector<std::uint64_t> places_of(const call& c, const list_value& list, std::string_view wanted, search how) {
  std::vector<std::uint64_t> places;
  std::uint64_t seen = 0;
  const auto look = [&](std::string_view element) {
    c.spend_on(element);
    ++seen;
    if (element == wanted) {
      if (how.skipped > 0) {
        --how.skipped;
      } else {
        c.require_scratch(2 * sizeof seen);
        places.push_back(how.is_backwards ? list.size() - seen : seen - 1);
      }
    }
    return seen != how.compared && (how.most == 0 || places.size() < how.most);
  };
  if (how.is_backwards)
    list.items().walk_back(list.size() - 1, look);
  else
    list.items().walk(0, look);
  return places;
}

std::uint64_t size_of(std::int64_t number) {
  return number < 0 ? -static_cast<std::uint64_t>(number) : static_cast<std::uint64_t>(number);
}

void lrem(call& c) {
  const auto count = c.integer(2);
  const auto* found = c.find<list_value>(c[1]);
  auto places = found != nullptr ? places_of(c, *found, c[3], {.is_backwards = count < 0, .most = size_of(count)})
                                 : std::vector<std::uint64_t>{};
  if (!places.empty()) {
    if (count < 0)
      std::reverse(places.begin(), places.end());
    auto list = c.open<list_value>(c[1]);
    if (places.size() == 1)
      list->erase(list.now(), places.front());
    else
      list->erase_all(list.now(), places);
    c.notify(event_class::list, "lrem");
  }
  c.reply.integer(places.size());
}

void lpos(call& c) {
  constexpr auto greatest = std::numeric_limits<std::int64_t>::max();
  search how{.most = 1};
  bool has_count = false;
  bool is_least = false;
  for (std::size_t i = 3; i < c.size(); i += 2) {
    if (i + 1 == c.size())
      call::refuse(syntax_error);
    if (c.is(i, "rank")) {
      const auto rank = c.integer(i + 1);
      if (rank == INT64_MIN && c.has_level(feature::redis_7_2))
        call::refuse("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
      if (rank == 0)
        call::refuse(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative "
            "to start from the end of the list");
      how.is_backwards = rank < 0;
      // Redis 7.0 cannot negate the least number. It finds the last element by it, and with COUNT all.
      is_least = rank == std::numeric_limits<std::int64_t>::min();
      how.skipped = is_least ? 0 : size_of(rank) - 1;
    } else if (c.is(i, "count")) {
      how.most = size_of(c.integer_within(i + 1, 0, greatest, "ERR COUNT can't be negative"));
      has_count = true;
    } else if (c.is(i, "maxlen")) {
      how.compared = size_of(c.integer_within(i + 1, 0, greatest, "ERR MAXLEN can't be negative"));
    } else {
      call::refuse(syntax_error);
    }
  }
  const auto* list = c.find<list_value>(c[1]);
  if (is_least && has_count)
    how.most = 0;
  const auto places = list != nullptr ? places_of(c, *list, c[2], how) : std::vector<std::uint64_t>{};
  if (has_count) {
    c.reply.array(places.size());
    for (const auto place : places) {
      c.reply.require_room(1);
      c.reply.integer(place);
    }
  } else if (!places.empty()) {
    c.reply.integer(places.front());
  } else {
    c.reply.null();
  }
}

// clang-format off
constexpr command lists_table[] = {
    {.name = "blmove", .arity = 6, .flags = write | denyoom | noscript | blocking,
     .keys = {key_at(1, pops), key_at(2, inserts)}, .run = pop_first_of,
     .summary = "Move an element to another list; wait for one"},
    {.name = "blmpop", .arity = -5, .flags = write | blocking, .keys = {counted_keys(2, pops)}, .run = pop_first_of,
     .summary = "Take elements from the first list that has any; wait for them"},
    {.name = "blpop", .arity = -3, .flags = write | noscript | blocking, .keys = {key_range(1, -2, pops)},
     .run = pop_first_of, .summary = "Take the first element of a list; wait for one"},
    {.name = "brpop", .arity = -3, .flags = write | noscript | blocking, .keys = {key_range(1, -2, pops)},
     .run = pop_first_of, .summary = "Take the last element of a list; wait for one"},
    {.name = "brpoplpush", .arity = 4, .flags = write | denyoom | noscript | blocking,
     .keys = {key_at(1, pops), key_at(2, inserts)}, .run = pop_first_of,
     .summary = "Move the last element to the front of another list; wait for one"},
    {.name = "lindex", .arity = 3, .flags = readonly, .keys = {key_at(1, reads)}, .run = lindex,
     .summary = "Get the element at a place"},
    {.name = "linsert", .arity = 5, .flags = write | denyoom, .keys = {key_at(1, inserts)}, .run = linsert,
     .summary = "Insert an element before or behind another"},
    {.name = "llen", .arity = 2, .flags = readonly | fast, .keys = {key_at(1, inspects)}, .run = llen,
     .summary = "Get the number of elements"},
    {.name = "lmove", .arity = 5, .flags = write | denyoom, .keys = {key_at(1, pops), key_at(2, inserts)},
     .run = pop_first_of, .summary = "Move an element to another list"},
    {.name = "lmpop", .arity = -4, .flags = write, .keys = {counted_keys(1, pops)}, .run = pop_first_of,
     .summary = "Take elements from the first list that has any"},
    {.name = "lpop", .arity = -2, .flags = write | fast, .keys = {key_at(1, pops)}, .run = lpop,
     .summary = "Take the first elements of a list"},
    {.name = "lpos", .arity = -3, .flags = readonly, .keys = {key_at(1, reads)}, .run = lpos,
     .summary = "Find the places of an element"},
    {.name = "lpush", .arity = -3, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = lpush,
     .summary = "Put elements at the front of a list"},
    {.name = "lpushx", .arity = -3, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = lpushx,
     .summary = "Put elements at the front of a list that is there"},
    {.name = "lrange", .arity = 4, .flags = readonly, .keys = {key_at(1, reads)}, .run = lrange,
     .summary = "Get the elements of a part of a list"},
    {.name = "lrem", .arity = 4, .flags = write, .keys = {key_at(1, deletes)}, .run = lrem,
     .summary = "Remove elements that equal a value"},
    {.name = "lset", .arity = 4, .flags = write | denyoom, .keys = {key_at(1, updates)}, .run = lset,
     .summary = "Replace the element at a place"},
    {.name = "ltrim", .arity = 4, .flags = write, .keys = {key_at(1, deletes)}, .run = ltrim,
     .summary = "Keep a part of a list alone"},
    {.name = "rpop", .arity = -2, .flags = write | fast, .keys = {key_at(1, pops)}, .run = rpop,
     .summary = "Take the last elements of a list"},
    {.name = "rpoplpush", .arity = 3, .flags = write | denyoom, .keys = {key_at(1, pops), key_at(2, inserts)},
     .run = pop_first_of, .summary = "Move the last element to the front of another list"},
    {.name = "rpush", .arity = -3, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = rpush,
     .summary = "Put elements at the end of a list"},
    {.name = "rpushx", .arity = -3, .flags = write | denyoom | fast, .keys = {key_at(1, inserts)}, .run = rpushx,
     .summary = "Put elements at the end of a list that is there"},
};
// clang-format on

} // namespace

const command_group list_commands{"list", lists_table};

} // namespace troupe::commands
