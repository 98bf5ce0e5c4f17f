// What consumers were given and have not acknowledged: XPENDING, XCLAIM, XAUTOCLAIM.
#include "app/commands/streams/stream_handlers.hpp"
#include "app/commands/streams/stream_ids.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::stream_id;
using kv::stream_value;
using delivery = stream_value::delivery;

struct found_group {
  const stream_value& stream; ///< Until its next change.
  std::uint64_t number;
  stream_id last;
};

/// The group that arguments 1 and 2 name.
found_group group_of(const call& c) {
  const auto* stream = c.find<stream_value>(c[1]);
  const auto group = stream != nullptr ? stream->find_group(c[2]) : std::nullopt;
  if (!group)
    refuse_naming({"NOGROUP No such key '", c[1], "' or consumer group '", c[2], "'"});
  return {*stream, group->number, group->last};
}

std::int64_t idle_time(const call& c, const delivery& of) {
  return std::max<std::int64_t>(c.now() - of.time, 0);
}

// -- XPENDING ---------------------------------------------------------------------------------------------------------

void reply_summary(call& c) {
  const auto found = group_of(c);
  const auto& stream = found.stream;
  const auto count = stream.delivery_count(found.number);
  c.reply.array(4);
  c.reply.integer(count);
  if (count == 0) {
    c.reply.null();
    c.reply.null();
    return c.reply.null_array();
  }
  say(c.reply, stream.delivery_at(found.number, 0).id);
  say(c.reply, stream.delivery_at(found.number, count - 1).id);
  std::vector<std::pair<std::string_view, std::uint64_t>> consumers;
  stream.walk_consumers(found.number, [&](const stream_value::consumer& each) {
    if (const auto held = stream.held_count(each.number); held > 0)
      consumers.emplace_back(each.name, held);
  });
  c.reply.array(consumers.size());
  for (const auto& [name, held] : consumers) {
    c.reply.array(2);
    c.reply.bulk(name);
    c.reply.bulk(std::to_string(held));
  }
}

} // namespace

void xpending(call& c) {
  if (c.size() == 3)
    return reply_summary(c);
  if (c.size() < 6 || c.size() > 9)
    call::refuse(syntax_error);
  const bool has_idle = c.is(3, "idle");
  const auto least_idle = has_idle ? c.integer(4) : 0;
  const std::size_t first_at = has_idle ? 5 : 3;
  if (c.size() < first_at + 3)
    call::refuse(syntax_error);
  const auto most = static_cast<std::uint64_t>(std::max<std::int64_t>(c.integer(first_at + 2), 0));
  const auto first = first_id_at(c, first_at);
  const auto last = last_id_at(c, first_at + 1);
  const auto found = group_of(c);
  std::vector<delivery> told;
  const auto see = [&](const delivery& each) {
    if (each.id > last || told.size() == most)
      return false;
    if (idle_time(c, each) >= least_idle) {
      c.require_scratch(2 * sizeof each);
      told.push_back(each);
    }
    return true;
  };
  if (c.size() == first_at + 3)
    found.stream.walk_deliveries(found.number, first, see);
  else if (const auto consumer = found.stream.find_consumer(found.number, c[first_at + 3]))
    found.stream.walk_held(found.number, consumer->number, first, see);
  c.reply.array(told.size());
  for (const auto& each : told) {
    c.reply.array(4);
    say(c.reply, each.id);
    c.reply.bulk(found.stream.consumer_at(each.consumer).name);
    c.reply.integer(idle_time(c, each));
    c.reply.integer(each.count);
  }
}

// -- XCLAIM and XAUTOCLAIM --------------------------------------------------------------------------------------------

namespace {

struct claim_options {
  std::int64_t time = 0;                   ///< Of delivery.
  std::optional<std::uint64_t> deliveries; ///< How often it counts as delivered; once more than before, if not given.
  bool adds = false;                       ///< FORCE: also what was delivered to nobody.
  bool only_ids = false;
  stream_id last;
};

std::int64_t least_idle_at(const call& c, std::size_t i, std::string_view name) {
  return c.integer(i, std::string{"ERR Invalid min-idle-time argument for "}.append(name));
}

claim_options claim_options_of(const call& c, std::size_t i) {
  claim_options options;
  options.time = c.now();
  const auto number_at = [&](std::size_t at, std::string_view name) {
    return c.integer(at, std::string{"ERR Invalid "}.append(name).append(" option argument for XCLAIM"));
  };
  // What is not between 1970 and now is taken as now.
  const auto is_past = [&](std::int64_t time) { return time >= 0 && time <= c.now(); };
  for (; i < c.size(); ++i) {
    const bool has_more = i + 1 < c.size();
    if (c.is(i, "force")) {
      options.adds = true;
    } else if (c.is(i, "justid")) {
      options.only_ids = true;
    } else if (has_more && c.is(i, "idle")) {
      const auto idle = number_at(++i, "IDLE");
      options.time = is_past(idle) ? c.now() - idle : c.now();
    } else if (has_more && c.is(i, "time")) {
      const auto time = number_at(++i, "TIME");
      options.time = is_past(time) ? time : c.now();
    } else if (has_more && c.is(i, "retrycount")) {
      const auto count = number_at(++i, "RETRYCOUNT");
      options.deliveries = count >= 0 ? std::optional{static_cast<std::uint64_t>(count)} : std::nullopt;
    } else if (has_more && c.is(i, "lastid")) {
      options.last = stream_id_at(c, ++i);
    } else {
      refuse_naming({"ERR Unrecognized XCLAIM option '", c[i], "'"});
    }
  }
  return options;
}

/// The number of the consumer that argument 3 names. It is heard of by this, in Redis 7.0 only if it `claims`.
std::uint64_t claiming_consumer(const call& c, stream_value& stream, kv::generation now, std::uint64_t group,
                                bool claims) {
  if (!claims && !c.has_level(feature::redis_7_2))
    return 0;
  const auto known = stream.find_consumer(group, c[3]);
  if (!known)
    c.notify(event_class::stream, "xgroup-createconsumer");
  auto consumer = known.value_or(stream_value::consumer{});
  consumer.name = c[3];
  consumer.seen = c.now();
  if (claims)
    consumer.active.reset();
  else
    consumer.active = known ? known->active.value_or(known->seen) : -1;
  stream.put_consumer(now, group, consumer);
  return consumer.number;
}

void reply_claimed(call& c, const stream_value& stream, const std::vector<stream_id>& claimed, bool only_ids) {
  c.reply.array(claimed.size());
  for (const auto id : claimed) {
    if (only_ids)
      say(c.reply, id);
    else if (const auto entry = stream.find(id))
      say(c.reply, *entry);
  }
}

bool is_id(std::string_view text) {
  try {
    return !written_id_of(text).has_any_seq;
  } catch (const refused&) {
    return false;
  }
}

} // namespace

void xclaim(call& c) {
  const auto found = group_of(c);
  const auto group = found.number;
  const auto least_idle = least_idle_at(c, 4, "XCLAIM");
  std::vector<stream_id> ids;
  while (5 + ids.size() < c.size() && is_id(c[5 + ids.size()]))
    ids.push_back(stream_id_at(c, 5 + ids.size()));
  const auto options = claim_options_of(c, 5 + ids.size());

  std::vector<stream_id> claimed;
  std::vector<stream_id> gone;
  std::set<stream_id> claimed_once;
  for (const auto id : ids) {
    auto old = found.stream.find_delivery(group, id);
    if (!found.stream.find(id)) {
      if (old)
        gone.push_back(id);
      continue;
    }
    if (claimed_once.contains(id))
      old = delivery{id, 0, options.time, 0};
    if (old ? idle_time(c, *old) < least_idle : !options.adds)
      continue;
    claimed.push_back(id);
    claimed_once.insert(id);
  }
  reply_claimed(c, found.stream, claimed, options.only_ids); // First: if it is too large nothing is claimed.
  const bool moves_last = options.last > found.last;
  const bool is_empty = claimed.empty() && gone.empty() && !moves_last;
  if (is_empty && !c.has_level(feature::redis_7_2))
    return;

  auto stream = open_bookkeeping(c, c[1], is_empty);
  const auto now = stream.now();
  if (moves_last) {
    auto moved = *stream->find_group(c[2]);
    moved.name = c[2];
    moved.last = options.last;
    stream->put_group(now, moved);
  }
  for (const auto id : gone)
    stream->erase_delivery(now, group, id);
  const auto consumer = claiming_consumer(c, *stream, now, group, !claimed.empty());
  for (const auto id : claimed) {
    const auto old = stream->find_delivery(group, id);
    const auto count = (old ? old->count : 1) + (options.only_ids ? 0 : 1);
    stream->put_delivery(now, group, {id, consumer, options.time, options.deliveries.value_or(count)});
  }
}

void xautoclaim(call& c) {
  constexpr std::int64_t visits = 10; // For each that is asked for.
  constexpr auto most_count = std::numeric_limits<std::int64_t>::max() / 16;
  const auto least_idle = least_idle_at(c, 4, "XAUTOCLAIM");
  const auto first = first_id_at(c, 5);
  std::int64_t count = 100;
  bool only_ids = false;
  for (std::size_t i = 6; i < c.size(); ++i) {
    if (c.is(i, "count") && i + 1 < c.size())
      count = c.integer_within(++i, 1, most_count, "ERR COUNT must be > 0");
    else if (c.is(i, "justid"))
      only_ids = true;
    else
      call::refuse(syntax_error);
  }
  const auto found = group_of(c);
  const auto group = found.number;
  auto left = count;
  auto visits_left = count * visits;
  stream_id next;
  std::vector<delivery> taken;
  std::vector<stream_id> gone;
  stream_page page{c.page_bytes()};
  found.stream.walk_deliveries(group, first, [&](const delivery& each) {
    const auto entry = found.stream.find(each.id);
    const bool is_returned = !entry || idle_time(c, each) >= least_idle;
    if (left == 0 || visits_left == 0
        || (is_returned && !page.take(stream_page::bytes_of(only_ids ? std::nullopt : entry)))) {
      next = each.id;
      return false;
    }
    --visits_left;
    if (!is_returned)
      return true;
    c.require_scratch(2 * sizeof each);
    entry ? taken.push_back(each) : gone.push_back(each.id);
    --left;
    return true;
  });
  // The whole reply first: if it is too large nothing is claimed.
  std::vector<stream_id> claimed;
  claimed.reserve(taken.size());
  for (const auto& each : taken)
    claimed.push_back(each.id);
  c.reply.array(3);
  say(c.reply, next);
  reply_claimed(c, found.stream, claimed, only_ids);
  c.reply.array(gone.size());
  for (const auto id : gone)
    say(c.reply, id);
  const bool is_empty = taken.empty() && gone.empty();
  if (is_empty && !c.has_level(feature::redis_7_2))
    return;
  auto stream = open_bookkeeping(c, c[1], is_empty);
  const auto now = stream.now();
  for (const auto id : gone)
    stream->erase_delivery(now, group, id);
  const auto consumer = claiming_consumer(c, *stream, now, group, !taken.empty());
  for (const auto& each : taken)
    stream->put_delivery(now, group, {each.id, consumer, c.now(), each.count + (only_ids ? 0 : 1)});
}

} // namespace troupe::commands
