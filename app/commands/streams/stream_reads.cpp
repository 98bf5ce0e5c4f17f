#include "app/commands/streams/stream_reads.hpp"

#include "app/commands/streams/stream_handlers.hpp"
#include "app/commands/streams/stream_ids.hpp"
#include "app/commands/streams/stream_progress.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>

namespace troupe::commands {

namespace {

using kv::stream_id;
using kv::stream_value;

std::int64_t timeout_at(const call& c, std::size_t i) {
  const auto timeout = c.integer(i, "ERR timeout is not an integer or out of range");
  if (timeout < 0)
    call::refuse("ERR timeout is negative");
  return timeout;
}

[[noreturn]] void refuse_unbalanced(const call& c, bool is_group) {
  const bool is_7_2 = c.has_level(feature::redis_7_2);
  const auto* name = is_group ? "'xreadgroup'" : "'xread'";
  refuse_naming({"ERR Unbalanced ", is_7_2 ? name : "XREAD", " list of streams: for each stream key an ID or '",
                 is_7_2 && is_group ? ">" : "$", "' must be specified."});
}

stream_value::group group_of(const call& c, const stream_read& wanted, std::string_view key) {
  const auto* stream = c.find<stream_value>(key);
  const auto group = stream != nullptr ? stream->find_group(wanted.group) : std::nullopt;
  if (!group)
    refuse_naming(
        {"NOGROUP No such key '", key, "' or consumer group '", wanted.group, "' in XREADGROUP with GROUP option"});
  return *group;
}

stream_read::source source_of(const call& c, const stream_read& wanted, std::string_view key, std::size_t id_at) {
  const auto* stream = c.find<stream_value>(key);
  c.spend(wanted.group.size() + wanted.consumer.size()); // Each stream finds both, and may store the consumer.
  if (wanted.has_group)
    static_cast<void>(group_of(c, wanted, key));
  if (c[id_at] == "$") {
    if (wanted.has_group)
      call::refuse(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer "
          "by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty "
          "result set.");
    return {key, stream != nullptr ? stream->last : stream_id{}};
  }
  if (c[id_at] == ">") {
    if (!wanted.has_group)
      call::refuse(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
    return {key, {}, true};
  }
  const auto after = stream_id_at(c, id_at);
  return {key, after, wanted.has_group && after == kv::greatest_id}; // The greatest id is another `>`.
}

} // namespace

stream_read stream_read_of(const call& c, bool is_blocked) {
  stream_read wanted;
  const bool is_group = c.is(0, "xreadgroup");
  std::size_t first_key = 0;
  for (std::size_t i = 1; i < c.size() && first_key == 0; ++i) {
    const auto more = c.size() - i - 1;
    if (c.is(i, "block") && more >= 1) {
      wanted.wait = timeout_at(c, ++i);
      if (!is_blocked)
        c.check_timeout(wanted.wait);
    } else if (c.is(i, "count") && more >= 1) {
      const auto count = c.integer(++i);
      wanted.count = count > 0 ? static_cast<std::uint64_t>(count) : std::numeric_limits<std::uint64_t>::max();
    } else if (c.is(i, "streams") && more >= 1) {
      first_key = i + 1;
    } else if (c.is(i, "group") && more >= 2) {
      if (!is_group)
        call::refuse("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
      wanted.has_group = true;
      wanted.group = c[++i];
      wanted.consumer = c[++i];
    } else if (c.is(i, "noack")) {
      if (!is_group)
        call::refuse("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
      wanted.acknowledges = true;
    } else {
      call::refuse(syntax_error);
    }
  }
  if (first_key == 0)
    call::refuse(syntax_error);
  const auto count = (c.size() - first_key) / 2;
  if ((c.size() - first_key) % 2 != 0)
    refuse_unbalanced(c, is_group);
  if (is_group && !wanted.has_group)
    call::refuse("ERR Missing GROUP option for XREADGROUP");
  for (std::size_t i = 0; i < count; ++i)
    wanted.sources.push_back(source_of(c, wanted, c[first_key + i], first_key + count + i));
  return wanted;
}

namespace {

/// Returns the most bytes that a stream adds to a reply beside its entries.
std::size_t bytes_of_heading(std::string_view key) {
  constexpr std::size_t bytes_of_arrays = 32;
  return reply_writer::bulk_bytes(key.size()) + bytes_of_arrays;
}

/// Returns whether the reply must have all entries, or be an error. Only a caller with COUNT or BLOCK asks again.
/// A reply on which no state depends needs no feature level for that.
bool needs_all(const call& c, const stream_read& wanted) {
  const bool is_replicated = wanted.has_group || c.all.context().is_reply_replicated;
  return wanted.count == stream_read{}.count && !wanted.wait
      && (c.has_level(feature::whole_stream_reads) || !is_replicated);
}

/// The places of the entries that a read returns of one stream.
struct entry_range {
  std::uint64_t begin = 0;
  std::uint64_t count = 0;
};

/// Returns up to `count` entries behind an id, as far as they fit. Returns nothing if the first does not.
std::optional<entry_range> entries_after(const stream_value& stream, std::string_view key, stream_id after,
                                         std::uint64_t count, stream_page& page) {
  const auto first = kv::id_after(after);
  entry_range range{first ? stream.first_from(*first) : stream.size()};
  if (range.begin == stream.size())
    return range;
  stream.walk(range.begin, [&](const stream_value::entry& each) {
    return page.take(stream_page::bytes_of(each) + (range.count == 0 ? bytes_of_heading(key) : 0))
        && ++range.count < count;
  });
  return range.count > 0 ? std::optional{range} : std::nullopt;
}

/// Replies with the entries, and calls `see(id)` with each, which must leave them as they are.
template <class F>
void reply_entry_range(call& c, const stream_value& stream, entry_range range, F see) {
  auto left = range.count;
  c.reply.array(left);
  if (left > 0)
    stream.walk(range.begin, [&](const stream_value::entry& each) {
      say(c.reply, each);
      see(each.id);
      return --left > 0;
    });
}

/// What a consumer is given of one stream. It is noted when the whole reply is written: one that is too large changes
/// nothing. Until then sources that name the same stream again go on from here.
struct given {
  stream_value::group group; ///< As it is afterwards.
  std::map<stream_id, stream_value::delivery> deliveries;
  bool is_told = false;
};

/// A delivery takes this much memory in a stream, and about as much in a map.
constexpr std::uint64_t delivery_bytes = 84;

void reply_new(call& c, const stream_read& wanted, const stream_value& stream, entry_range range, given& to) {
  auto& group = to.group;
  reply_entry_range(c, stream, range, [&](stream_id id) {
    group.read = entries_read_with(c, stream, group, id);
    group.last = id;
    if (!wanted.acknowledges)
      to.deliveries.insert_or_assign(to.deliveries.end(), id, stream_value::delivery{id, 0, c.now(), 1});
  });
}

/// An empty history tells a consumer that nothing is pending. So each stream's first entry has its place in the page.
void reserve_first_held(const call& c, const stream_read& wanted, const stream_read::source& source,
                        stream_page& page) {
  const auto group = group_of(c, wanted, source.key).number;
  const auto& stream = *c.find<stream_value>(source.key);
  const auto consumer = stream.find_consumer(group, wanted.consumer);
  if (const auto first = kv::id_after(source.after); first && consumer)
    stream.walk_held(group, consumer->number, *first, [&](const stream_value::delivery& each) {
      page.reserve(bytes_of_heading(source.key) + stream_page::bytes_of(stream.find(each.id)));
      return false;
    });
}

/// What the consumer was given before and has not acknowledged.
void reply_held(call& c, const stream_read& wanted, const stream_value& stream, given& to, stream_id after,
                stream_page& page) {
  c.spend(call::element_work * to.deliveries.size());
  std::map<stream_id, stream_value::delivery> held;
  if (const auto first = kv::id_after(after)) {
    if (const auto consumer = stream.find_consumer(to.group.number, wanted.consumer))
      stream.walk_held(to.group.number, consumer->number, *first, [&](const stream_value::delivery& each) {
        c.require_scratch(2 * delivery_bytes);
        held.emplace_hint(held.end(), each.id, each);
        return held.size() < wanted.count;
      });
    for (auto each = to.deliveries.lower_bound(*first); each != to.deliveries.end(); ++each)
      held.insert_or_assign(each->first, each->second);
    while (held.size() > wanted.count)
      held.erase(std::prev(held.end()));
  }
  const auto fits = [&](const auto& each) { return page.take(stream_page::bytes_of(stream.find(each.first))); };
  if (!held.empty())
    held.erase(std::find_if_not(std::next(held.begin()), held.end(), fits), held.end());
  c.reply.array(held.size());
  for (auto& [id, each] : held) {
    c.reply.array(2);
    say(c.reply, id);
    const auto entry = stream.find(id);
    reply_parts(c.reply, entry);
    if (!entry)
      continue;
    each.time = c.now();
    ++each.count;
    to.deliveries.insert_or_assign(to.deliveries.end(), id, each);
  }
}

void note(call& c, const stream_read& wanted, std::string_view key, given& to) {
  const quiet_change quiet{c};
  auto stream = open_bookkeeping(c, key, !to.is_told);
  const auto group = to.group.number;
  const auto known = stream->find_consumer(group, wanted.consumer);
  if (!known)
    c.db.notify(event_class::stream, "xgroup-createconsumer", key);
  auto consumer = known.value_or(stream_value::consumer{});
  consumer.name = wanted.consumer;
  const bool is_inactive = to.group.last == stream->find_group(wanted.group)->last // It has got no new entry.
      || (wanted.acknowledges && c.has_level(feature::redis_7_2));
  if (c.knows_newer() && is_inactive)
    consumer.active = known ? known->active.value_or(known->seen) : -1;
  else
    consumer.active.reset();
  consumer.seen = c.now();
  stream->put_consumer(stream.now(), group, consumer);
  for (auto& [id, each] : to.deliveries) {
    each.consumer = consumer.number;
    stream->put_delivery(stream.now(), group, each);
  }
  to.group.name = wanted.group; // The stream's own goes with its changes.
  stream->put_group(stream.now(), to.group);
}

} // namespace

bool collect(call& c, const stream_read& wanted, bool has_waited) {
  const auto begin = c.reply.out().size();
  const bool is_7_2 = c.has_level(feature::redis_7_2);
  std::uint64_t count = 0;
  std::map<std::string_view, given> all_given;
  stream_page page{needs_all(c, wanted) ? reply_writer::no_limit : c.page_bytes()};
  for (const auto& each : wanted.sources)
    if (wanted.has_group && !each.is_new)
      reserve_first_held(c, wanted, each, page);
  for (const auto& each : wanted.sources) {
    const auto* stream = c.find<stream_value>(each.key);
    auto* to = wanted.has_group
        ? &all_given.try_emplace(each.key, given{group_of(c, wanted, each.key), {}}).first->second
        : nullptr;
    const auto after = each.is_new ? to->group.last : each.after;
    // In Redis 7.0, who has waited is also given what is gone already: an empty row.
    const auto has_more = [&] {
      return has_waited && !is_7_2 ? after < stream->last
                                   : stream->size() > 0 && after < stream->at(stream->size() - 1).id;
    };
    const bool is_history = wanted.has_group && !each.is_new;
    if (!is_history && (stream == nullptr || !has_more()))
      continue;
    const auto range = is_history ? entry_range{} : entries_after(*stream, each.key, after, wanted.count, page);
    if (!range)
      continue;
    if (each.is_new && !wanted.acknowledges && !has_waited)
      c.require_scratch(delivery_bytes * range->count);
    ++count;
    if (!c.reply.resp3())
      c.reply.array(2);
    c.reply.bulk(each.key);
    if (to == nullptr)
      reply_entry_range(c, *stream, *range, [](stream_id) {});
    else if (each.is_new)
      reply_new(c, wanted, *stream, *range, *to);
    else
      reply_held(c, wanted, *stream, *to, after, page);
    if (to != nullptr)
      to->is_told = true;
  }
  if (count > 0 && !has_waited) { // A client that has waited gets what later writes have added, and those had room.
    std::uint64_t deliveries = 0;
    for (const auto& [key, each] : all_given)
      deliveries += each.deliveries.size();
    c.require_memory(delivery_bytes * deliveries);
  }
  for (const auto& each : wanted.sources)
    if (const auto found = all_given.find(each.key); found != all_given.end() && (is_7_2 || found->second.is_told)) {
      note(c, wanted, each.key, found->second);
      all_given.erase(found);
    }
  if (count == 0)
    return false;
  std::string head;
  if (reply_writer writer{head, c.reply.resp3()}; writer.resp3())
    writer.map(count);
  else
    writer.array(count);
  c.reply.out().insert(begin, head);
  return true;
}

void xread(call& c) {
  const auto wanted = stream_read_of(c, false);
  if (collect(c, wanted))
    return;
  if (!wanted.wait || !c.wait(*wanted.wait))
    c.reply.null_array();
}

void xreadgroup(call& c) {
  xread(c);
}

} // namespace troupe::commands
