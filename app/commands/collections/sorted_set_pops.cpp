#include "app/commands/collections/sorted_set_pops.hpp"

#include "app/commands/collections/sorted_set_replies.hpp"
#include "app/commands/decimal.hpp"

#include <algorithm>
#include <limits>

namespace troupe::commands {

namespace {

using kv::sorted_set_value;

constexpr auto greatest = std::numeric_limits<std::int64_t>::max();

/// From the number of keys at `i` on: that, the keys, an end, and perhaps a count.
void read_several(const call& c, std::size_t i, sorted_set_pop& wanted) {
  const auto keys =
      static_cast<std::uint64_t>(c.integer_within(i, 1, greatest, "ERR numkeys should be greater than 0"));
  if (keys >= c.size() - i - 1)
    call::refuse(syntax_error);
  wanted.keys = c.arguments.subspan(i + 1, keys);
  i += 1 + keys;
  if (!c.is(i, "min") && !c.is(i, "max"))
    call::refuse(syntax_error);
  wanted.from = c.is(i, "min") ? score_end::lowest : score_end::highest;
  wanted.most = 1;
  if (i + 1 == c.size())
    return;
  if (i + 2 >= c.size() || !c.is(i + 1, "count"))
    call::refuse(syntax_error);
  wanted.most = c.integer_within(i + 2, 1, greatest, "ERR count should be greater than 0");
  if (i + 3 != c.size())
    call::refuse(syntax_error);
}

/// Replies with members from an end of a sorted set that has that many, one after the other without a header, and
/// removes them.
void pop_members(call& c, std::string_view key, score_end from, std::uint64_t count, bool in_pairs) {
  if (count == 0)
    return;
  auto left = count;
  const auto say = [&](const sorted_set_value::entry& each) {
    if (in_pairs)
      c.reply.array(2);
    c.reply.bulk(each.member);
    c.reply.real(each.score);
    return --left > 0;
  };
  const auto& found = *c.find<sorted_set_value>(key);
  if (from == score_end::lowest)
    found.walk(say);
  else
    found.walk_back(say, found.size() - 1);
  auto value = c.open<sorted_set_value>(key);
  value->erase_range(value.now(), from == score_end::lowest ? 0 : value->size() - count, count);
  c.db.notify(event_class::sorted_set, from == score_end::lowest ? "zpopmin" : "zpopmax", key);
}

void pop_some(call& c, score_end from) {
  if (c.size() > 3)
    call::refuse(syntax_error);
  const bool has_count = c.size() == 3;
  const auto most = has_count ? c.integer_within(2, 0, greatest, "ERR value is out of range, must be positive") : 1;
  const auto* found = c.find<sorted_set_value>(c[1]);
  const auto count = found != nullptr ? std::min(static_cast<std::uint64_t>(most), found->size()) : 0;
  const bool in_pairs = has_count && c.reply.resp3();
  c.reply.array(in_pairs ? count : 2 * count);
  pop_members(c, c[1], from, count, in_pairs);
}

} // namespace

sorted_set_pop sorted_set_pop_of(const call& c) {
  sorted_set_pop wanted;
  if (c.is(0, "zmpop")) {
    read_several(c, 1, wanted);
  } else if (c.is(0, "bzmpop")) {
    read_several(c, 2, wanted);
    wanted.timeout = timeout_of(c, 1);
  } else {
    wanted.keys = c.arguments.subspan(1, c.size() - 2);
    wanted.from = c.is(0, "bzpopmin") ? score_end::lowest : score_end::highest;
    wanted.timeout = timeout_of(c, c.size() - 1);
  }
  return wanted;
}

bool pop_first(call& c, const sorted_set_pop& wanted) {
  return std::any_of(wanted.keys.begin(), wanted.keys.end(), [&](std::string_view key) {
    return c.find<sorted_set_value>(key) != nullptr && pop_from(c, wanted, key);
  });
}

bool pop_from(call& c, const sorted_set_pop& wanted, std::string_view key) {
  const auto* found = c.db.find(key);
  if (found == nullptr || found->what() != kv::kind::sorted_set)
    return false;
  const auto count = std::min(static_cast<std::uint64_t>(wanted.most.value_or(1)), found->size());
  c.reply.array(wanted.most ? 2 : 3);
  c.reply.bulk(key);
  if (wanted.most)
    c.reply.array(count);
  pop_members(c, key, wanted.from, count, wanted.most.has_value());
  return true;
}

void zpopmin(call& c) {
  pop_some(c, score_end::lowest);
}

void zpopmax(call& c) {
  pop_some(c, score_end::highest);
}

void pop_first_members(call& c) {
  const auto wanted = sorted_set_pop_of(c);
  c.check_timeout(wanted.timeout);
  if (pop_first(c, wanted))
    return;
  if (!wanted.timeout || !c.wait(*wanted.timeout))
    c.reply.null_array();
}

} // namespace troupe::commands
