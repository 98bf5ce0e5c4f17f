#include "app/store/awaited.hpp"

#include "app/commands/collections/list_pops.hpp"
#include "app/commands/collections/sorted_set_pops.hpp"
#include "app/commands/streams/stream_ids.hpp"
#include "app/commands/streams/stream_reads.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/numbers.hpp"
#include "app/store/waiting_calls.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <optional>

namespace troupe::commands {

namespace {

/// Returns the index of the first key of XREAD or XREADGROUP. One id per key follows the keys.
std::size_t first_stream(const call& c) {
  std::size_t i = 1;
  while (i < c.size() && !c.is(i, "streams"))
    i += c.is(i, "group") ? 3 : c.is(i, "noack") ? 1 : 2;
  return std::min(i + 1, c.size());
}

/// Returns the command that puts back the elements that `wanted` is about to pop.
std::vector<std::string> undo_of(const call& c, const list_pop& wanted, std::string_view key) {
  const auto* list = c.find<kv::list_value>(key);
  if (wanted.to || list == nullptr)
    return {};
  std::vector<std::string> elements;
  auto left = std::min(static_cast<std::uint64_t>(wanted.most.value_or(1)), list->size());
  const auto keep = [&](std::string_view element) {
    elements.emplace_back(element);
    return --left > 0;
  };
  if (wanted.from == list_end::left)
    list->items().walk(0, keep);
  else
    list->items().walk_back(list->size() - 1, keep);
  std::vector<std::string> undo{wanted.from == list_end::left ? "lpush" : "rpush", std::string{key}};
  undo.insert(undo.end(), elements.rbegin(), elements.rend());
  return undo;
}

std::vector<std::string> undo_of(const call& c, const sorted_set_pop& wanted, std::string_view key) {
  const auto* found = c.find<kv::sorted_set_value>(key);
  if (found == nullptr)
    return {};
  std::vector<std::string> undo{"zadd", std::string{key}, "nx"};
  auto left = std::min(static_cast<std::uint64_t>(wanted.most.value_or(1)), found->size());
  const auto keep = [&](const kv::sorted_set_value::entry& each) {
    undo.push_back(text_of(each.score));
    undo.emplace_back(each.member);
    return --left > 0;
  };
  if (wanted.from == score_end::lowest)
    found->walk(keep);
  else
    found->walk_back(keep, found->size() - 1);
  return undo;
}

/// Pops from one key, and sets `undo` to the command that puts the elements back.
template <class Pop>
bool pop_for(call& c, const Pop& wanted, std::string_view key, std::vector<std::string>& undo) {
  auto back = undo_of(c, wanted, key);
  if (!pop_from(c, wanted, key))
    return false;
  undo = std::move(back);
  return true;
}

/// Redis 7.0 pops from the key that has changed. Redis 7.2 runs the whole command again.
template <class Pop>
bool serve_pop(call& c, const Pop& wanted, std::string_view changed, std::vector<std::string>& undo) {
  const auto keys = c.has_level(feature::redis_7_2) ? wanted.keys : call::words{&changed, 1};
  return std::ranges::any_of(keys, [&](std::string_view key) { return pop_for(c, wanted, key, undo); });
}

/// Reads as Redis 7.0 does, as if the command named only this stream: its other keys may have changed their type.
bool read_from(call& c, std::string_view key) {
  const auto first = first_stream(c);
  const auto count = (c.size() - first) / 2;
  std::size_t at = 0;
  while (c[first + at] != key)
    ++at;
  std::vector<std::string_view> one{c.arguments.begin(), c.arguments.begin() + static_cast<std::ptrdiff_t>(first)};
  one.insert(one.end(), {key, c[first + count + at]});
  call of_one{one, c.all, c.number, c.reply, 0};
  const auto* found = c.db.find(key);
  if (c.is(0, "xreadgroup")) {
    if (found == nullptr || found->what() != kv::kind::stream)
      call::refuse("UNBLOCKED the stream key no longer exists");
    const auto group_at = static_cast<std::size_t>(
        std::find_if(one.begin(), one.end(), [](std::string_view each) { return is_word(each, "group"); })
        - one.begin());
    if (!found->as<kv::stream_value>().find_group(one[group_at + 1]))
      call::refuse("NOGROUP the consumer group this client was blocked on no longer exists");
  } else if (found == nullptr || found->what() != kv::kind::stream) {
    return false;
  }
  return collect(of_one, stream_read_of(of_one, true), true);
}

} // namespace

kv::kind awaited_kind(const call& c) {
  if (c.is(0, "xread") || c.is(0, "xreadgroup"))
    return kv::kind::stream;
  return c.is(0, "bzpopmin") || c.is(0, "bzpopmax") || c.is(0, "bzmpop") ? kv::kind::sorted_set : kv::kind::list;
}

std::vector<std::string> kept_arguments(const call& c) {
  std::vector<std::string> kept{c.arguments.begin(), c.arguments.end()};
  if (awaited_kind(c) != kv::kind::stream)
    return kept;
  const auto first = first_stream(c);
  const auto count = (c.size() - first) / 2;
  for (auto i = first; i < first + count; ++i)
    if (auto& id = kept[i + count]; id == "$") {
      const auto* stream = c.find<kv::stream_value>(c[i]);
      const auto last = stream != nullptr ? stream->last : kv::stream_id{};
      id = std::to_string(last.ms) + "-" + std::to_string(last.seq);
    }
  return kept;
}

namespace {

call::words named_keys(const call& c) {
  const auto wanted = awaited_kind(c);
  if (wanted == kv::kind::list)
    return list_pop_of(c).keys;
  if (wanted == kv::kind::sorted_set)
    return sorted_set_pop_of(c).keys;
  const auto first = first_stream(c);
  return c.arguments.subspan(first, (c.size() - first) / 2);
}

} // namespace

std::vector<std::string> awaited_keys(const call& c) {
  if (!may_wait(c.arguments) || !command_of(c.arguments).takes(c.size()))
    return {};
  call::words named;
  try {
    named = named_keys(c);
  } catch (const refused&) {
    return {};
  }
  std::vector<std::string> keys;
  for (const auto each : named)
    if (std::find(keys.begin(), keys.end(), each) == keys.end())
      keys.emplace_back(each);
  return keys;
}

std::string demand_on(const call& c, std::string_view key) {
  const auto wanted = awaited_kind(c);
  std::string demand{static_cast<char>(wanted)};
  if (wanted != kv::kind::stream)
    return demand;
  const auto first = first_stream(c);
  const auto count = (c.size() - first) / 2;
  std::optional<std::string_view> group; // The last one counts.
  for (std::size_t i = 1; i + 1 < first; i += c.is(i, "group") ? 3 : c.is(i, "noack") ? 1 : 2)
    if (c.is(i, "group"))
      group = c[i + 1];
  if (group)
    return demand.append("g").append(*group);
  for (auto i = first; i < first + count; ++i)
    if (c[i] == key)
      demand.append(" ").append(c[i + count]);
  return demand;
}

bool serve_from(call& c, std::string_view key, std::vector<std::string>& undo) {
  const auto wanted = awaited_kind(c);
  if (wanted == kv::kind::stream && !c.has_level(feature::redis_7_2))
    return read_from(c, key);
  const auto* found = c.db.find(key);
  if ((found == nullptr || found->what() != wanted) && !c.is(0, "xreadgroup"))
    return false;
  if (wanted == kv::kind::stream)
    return collect(c, stream_read_of(c, true), true);
  return wanted == kv::kind::list ? serve_pop(c, list_pop_of(c), key, undo)
                                  : serve_pop(c, sorted_set_pop_of(c), key, undo);
}

} // namespace troupe::commands
