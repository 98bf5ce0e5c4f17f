#include "app/commands/collections/set_algebra.hpp"

#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <span>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::set_value;

/// The sets that some keys stand for; null where there is none.
std::vector<const set_value*> sets_of(const call& c, call::words keys) {
  std::vector<const set_value*> sets;
  for (const auto key : keys)
    sets.push_back(c.find<set_value>(key));
  return sets;
}

/// Replaces each set that came before by null: it would not change the result.
void clear_repeats(const call& c, std::span<const set_value*> sets) {
  if (sets.size() <= 2 || !c.has_level(feature::foreseen_work))
    return;
  std::unordered_set<const set_value*> seen;
  for (auto& each : sets)
    if (!seen.insert(each).second)
      each = nullptr;
}

/// A set that shares nothing with that of the key.
set_value copy_of(const call& c, std::string_view key, const set_value& set) {
  c.require_scratch(set.live_bytes());
  if (set.size() > set_value::most_integers) {
    auto copy = c.db.copy_of(*c.db.find(key), {});
    return std::move(copy.change<set_value>());
  }
  set_value copy; // Member by member: it may be one of integers, even if the first no longer is.
  set.walk([&](std::string_view member) { return copy.add(c.db.now(), member), true; });
  return copy;
}

void add_to_result(const call& c, set_value& made, std::string_view member) {
  if (made.add(c.db.now(), member))
    c.require_scratch_for(member);
}

bool has_member(const call& c, const set_value& set, std::string_view member) {
  c.spend_on(member);
  return set.contains(member);
}

/// Calls `see(member)` with each that all sets have, until it returns false.
template <class F>
void walk_common(const call& c, std::vector<const set_value*> sets, F see) {
  if (std::find(sets.begin(), sets.end(), nullptr) != sets.end())
    return;
  clear_repeats(c, sets);
  std::erase(sets, nullptr);
  std::stable_sort(sets.begin(), sets.end(),
                   [](const set_value* one, const set_value* other) { return one->size() < other->size(); });
  sets.front()->walk([&](std::string_view member) {
    const bool is_common =
        std::all_of(sets.begin() + 1, sets.end(), [&](const set_value* each) { return has_member(c, *each, member); });
    return !is_common || see(member);
  });
}

set_value union_of(const call& c, call::words keys) {
  auto sets = sets_of(c, keys);
  clear_repeats(c, sets);
  std::size_t largest = 0;
  for (std::size_t i = 0; i < sets.size(); ++i)
    if (sets[i] != nullptr && (sets[largest] == nullptr || sets[i]->size() > sets[largest]->size()))
      largest = i;
  if (sets[largest] == nullptr)
    return {};
  auto made = copy_of(c, keys[largest], *sets[largest]);
  for (std::size_t i = 0; i < sets.size(); ++i)
    if (i != largest && sets[i] != nullptr)
      sets[i]->walk([&](std::string_view member) {
        c.spend_on(member);
        return add_to_result(c, made, member), true;
      });
  return made;
}

set_value difference_of(const call& c, call::words keys) {
  auto sets = sets_of(c, keys);
  const auto* first = sets.front();
  if (first == nullptr)
    return {};
  clear_repeats(c, std::span{sets}.subspan(1));
  std::erase(sets, nullptr);
  // Either the members of the first are looked up in all others, or those of the others are removed from a copy of it.
  std::uint64_t members = 0;
  for (const auto* each : sets)
    members += each->size();
  if (first->size() * sets.size() / 2 > members) {
    auto made = copy_of(c, keys.front(), *first);
    for (auto each = sets.begin() + 1; each != sets.end(); ++each)
      (*each)->walk([&](std::string_view member) {
        c.spend_on(member);
        return made.erase(c.db.now(), member), made.size() > 0;
      });
    return made;
  }
  set_value made;
  first->walk([&](std::string_view member) {
    if (std::none_of(sets.begin() + 1, sets.end(), [&](const set_value* each) { return has_member(c, *each, member); }))
      add_to_result(c, made, member);
    return true;
  });
  return made;
}

/// Stores what was made under the key of argument 1, and replies with its size.
void store_set(call& c, set_value made) {
  const auto size = made.size();
  c.put(c[1], std::move(made), event_class::set, lower_case(c[0]));
  c.reply.integer(size);
}

} // namespace

void reply_members(call& c, const set_value& set) {
  c.reply.set(set.size());
  set.walk([&](std::string_view member) { return c.reply.bulk(member), true; });
}

void sunion(call& c) {
  reply_members(c, union_of(c, c.arguments.subspan(1)));
}

void sunionstore(call& c) {
  store_set(c, union_of(c, c.arguments.subspan(2)));
}

void sdiff(call& c) {
  reply_members(c, difference_of(c, c.arguments.subspan(1)));
}

void sdiffstore(call& c) {
  store_set(c, difference_of(c, c.arguments.subspan(2)));
}

void sinter(call& c) {
  std::string found;
  std::uint64_t count = 0;
  walk_common(c, sets_of(c, c.arguments.subspan(1)), [&](std::string_view member) {
    c.require_scratch_for(member);
    reply::append_bulk(found, member);
    return ++count, true;
  });
  c.reply.set(count);
  c.reply.raw(found);
}

void sinterstore(call& c) {
  set_value made;
  walk_common(c, sets_of(c, c.arguments.subspan(2)),
              [&](std::string_view member) { return add_to_result(c, made, member), true; });
  store_set(c, std::move(made));
}

void sintercard(call& c) {
  constexpr auto most = std::numeric_limits<std::int64_t>::max();
  const auto keys = static_cast<std::uint64_t>(c.integer_within(1, 1, most, "ERR numkeys should be greater than 0"));
  if (keys > c.size() - 2)
    call::refuse("ERR Number of keys can't be greater than number of args");
  std::int64_t limit = 0; // 0: none.
  for (auto i = 2 + keys; i < c.size(); i += 2) {
    if (!c.is(i, "limit") || i + 1 == c.size())
      call::refuse(syntax_error);
    limit = c.integer_within(i + 1, 0, most, "ERR LIMIT can't be negative");
  }
  std::int64_t count = 0;
  walk_common(c, sets_of(c, c.arguments.subspan(2, keys)), [&](std::string_view) { return ++count != limit; });
  c.reply.integer(count);
}

} // namespace troupe::commands
