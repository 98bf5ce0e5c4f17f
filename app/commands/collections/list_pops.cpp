#include "app/commands/collections/list_pops.hpp"

#include "app/commands/decimal.hpp"
#include "app/kv/values.hpp"

#include <algorithm>
#include <limits>
#include <string>

namespace troupe::commands {

namespace {

using kv::list_value;

list_end end_at(const call& c, std::size_t i) {
  if (c.is(i, "left"))
    return list_end::left;
  if (c.is(i, "right"))
    return list_end::right;
  call::refuse(syntax_error);
}

/// From the number of keys at `i` on: that, the keys, an end, and perhaps a count.
void read_several(const call& c, std::size_t i, list_pop& wanted) {
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  const auto keys = static_cast<std::uint64_t>(c.integer_within(i, 1, most, "ERR numkeys should be greater than 0"));
  if (keys >= c.size() - i - 1)
    call::refuse(syntax_error);
  wanted.keys = c.arguments.subspan(i + 1, keys);
  i += 1 + keys;
  wanted.from = end_at(c, i);
  wanted.most = 1;
  if (i + 1 == c.size())
    return;
  if (i + 2 >= c.size() || !c.is(i + 1, "count"))
    call::refuse(syntax_error);
  wanted.most = c.integer_within(i + 2, 1, most, "ERR count should be greater than 0");
  if (i + 3 != c.size())
    call::refuse(syntax_error);
}

void move_element(call& c, const list_pop::target& to, std::string_view key, list_end from) {
  static_cast<void>(c.find<list_value>(to.key));
  const auto& items = c.find<list_value>(key)->items();
  const auto place = from == list_end::left ? 0 : items.size() - 1;
  const std::string element{items.at(place)};
  c.reply.bulk(element);
  const auto put = [&](kv::opened<list_value>& list) {
    if (to.end == list_end::left)
      list->push_front(list.now(), element);
    else
      list->push_back(list.now(), element);
    c.db.notify(event_class::list, to.end == list_end::left ? "lpush" : "rpush", to.key);
  };
  if (to.key != key) {
    auto list = c.open<list_value>(to.key);
    put(list);
  }
  auto list = c.open<list_value>(key);
  list->erase(list.now(), place);
  if (to.key == key) // Within one list: it must not be empty, and gone, in between.
    put(list);
  c.db.notify(event_class::list, from == list_end::left ? "lpop" : "rpop", key);
}

} // namespace

list_pop list_pop_of(const call& c) {
  list_pop wanted;
  if (c.is(0, "lmpop")) {
    read_several(c, 1, wanted);
  } else if (c.is(0, "blmpop")) {
    read_several(c, 2, wanted);
    wanted.timeout = timeout_of(c, 1);
  } else if (c.is(0, "blpop") || c.is(0, "brpop")) {
    wanted.keys = c.arguments.subspan(1, c.size() - 2);
    wanted.from = c.is(0, "blpop") ? list_end::left : list_end::right;
    wanted.timeout = timeout_of(c, c.size() - 1);
  } else { // (B)LMOVE source target end end, (B)RPOPLPUSH source target
    const bool names_ends = c.is(0, "lmove") || c.is(0, "blmove");
    wanted.keys = c.arguments.subspan(1, 1);
    wanted.from = names_ends ? end_at(c, 3) : list_end::right;
    wanted.to = {c[2], names_ends ? end_at(c, 4) : list_end::left};
    if (c.is(0, "blmove") || c.is(0, "brpoplpush"))
      wanted.timeout = timeout_of(c, c.size() - 1);
  }
  return wanted;
}

bool pop_first(call& c, const list_pop& wanted) {
  return std::any_of(wanted.keys.begin(), wanted.keys.end(), [&](std::string_view key) {
    return c.find<list_value>(key) != nullptr && pop_from(c, wanted, key);
  });
}

bool pop_from(call& c, const list_pop& wanted, std::string_view key) {
  const auto* found = c.db.find(key);
  if (found == nullptr || found->what() != kv::kind::list)
    return false;
  if (wanted.to) {
    move_element(c, *wanted.to, key, wanted.from);
    return true;
  }
  const auto count = std::min(static_cast<std::uint64_t>(wanted.most.value_or(1)), found->size());
  c.reply.array(2);
  c.reply.bulk(key);
  if (wanted.most)
    c.reply.array(count);
  pop_elements(c, key, wanted.from, count);
  return true;
}

void reply_none(call& c, const list_pop& wanted) {
  if (wanted.to)
    c.reply.null();
  else
    c.reply.null_array();
}

void pop_elements(call& c, std::string_view key, list_end end, std::uint64_t count) {
  if (count == 0)
    return;
  auto left = count;
  const auto say = [&](std::string_view element) {
    c.reply.bulk(element);
    return --left > 0;
  };
  const auto& items = c.find<list_value>(key)->items();
  if (end == list_end::left)
    items.walk(0, say);
  else
    items.walk_back(items.size() - 1, say);
  auto list = c.open<list_value>(key);
  list->erase(list.now(), end == list_end::left ? 0 : list->size() - count, count);
  c.db.notify(event_class::list, end == list_end::left ? "lpop" : "rpop", key);
}

} // namespace troupe::commands
