// XINFO: what a stream, its groups and their consumers look like.
#include "app/commands/streams/stream_handlers.hpp"
#include "app/commands/streams/stream_ids.hpp"
#include "app/commands/streams/stream_progress.hpp"
#include "app/commands/table.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::stream_id;
using kv::stream_value;

const stream_value& described_stream(const call& c) {
  const auto* stream = c.find<stream_value>(c[2]);
  if (stream == nullptr)
    call::refuse(no_such_key);
  return *stream;
}

void reply_or_null(reply_writer& reply, std::optional<std::int64_t> number) {
  if (number)
    reply.integer(*number);
  else
    reply.null();
}

/// What is known of how far a group has come: entries read, and entries left.
void reply_progress(call& c, const stream_value& stream, const stream_value::group& group) {
  c.reply.bulk("entries-read");
  reply_or_null(c.reply, group.read);
  c.reply.bulk("lag");
  reply_or_null(c.reply, lag_of(c, stream, group));
}

void reply_entry_at(call& c, const stream_value& stream, std::uint64_t place) {
  if (stream.size() == 0)
    c.reply.null();
  else
    say(c.reply, stream.at(place));
}

/// The nodes of the tree in which Redis keeps a stream's blocks: one for each, one where some part, and one for each
/// row of bytes in between that leads to a single node.
std::uint64_t tree_nodes(const stream_value& stream) {
  std::uint64_t nodes = 0;
  std::vector<std::size_t> forks; // How deep: those above the last block, from the root down.
  std::size_t below = 0;          // How deep the last node is that has none above it yet.
  const auto join_to = [&](std::size_t depth) { nodes += below > depth ? 1 : 0; };
  std::string last;
  stream.walk_blocks([&](stream_id first) {
    std::string id;
    kv::append_ordered(id, first.ms);
    kv::append_ordered(id, first.seq);
    if (!last.empty()) {
      const auto shared =
          static_cast<std::size_t>(std::mismatch(last.begin(), last.end(), id.begin()).first - last.begin());
      for (; !forks.empty() && forks.back() > shared; forks.pop_back()) {
        join_to(forks.back() + 1);
        below = forks.back();
      }
      join_to(shared + 1);
      if (forks.empty() || forks.back() < shared) {
        forks.push_back(shared);
        ++nodes;
      }
    }
    below = id.size();
    last = std::move(id);
    ++nodes;
  });
  for (; !forks.empty(); forks.pop_back()) {
    join_to(forks.back() + 1);
    below = forks.back();
  }
  join_to(0);
  return std::max<std::uint64_t>(nodes, 1); // The root is always there.
}

void reply_head(call& c, const stream_value& stream) {
  c.reply.bulk("length");
  c.reply.integer(stream.size());
  c.reply.bulk("radix-tree-keys");
  c.reply.integer(stream.blocks());
  c.reply.bulk("radix-tree-nodes");
  c.reply.integer(tree_nodes(stream));
  c.reply.bulk("last-generated-id");
  say(c.reply, stream.last);
  c.reply.bulk("max-deleted-entry-id");
  say(c.reply, stream.greatest_deleted);
  c.reply.bulk("entries-added");
  c.reply.integer(stream.added);
  c.reply.bulk("recorded-first-entry-id");
  say(c.reply, stream.size() > 0 ? stream.at(0).id : stream_id{});
}

/// Up to `count` of the deliveries that `walk` shows, as many as `all` there are.
template <class Walk, class F>
void reply_deliveries(call& c, std::uint64_t all, std::uint64_t count, Walk walk, F tell) {
  c.reply.bulk("pel-count");
  c.reply.integer(all);
  c.reply.bulk("pending");
  auto left = std::min(all, count);
  c.reply.array(left);
  if (left > 0)
    walk([&](const stream_value::delivery& each) {
      tell(each);
      return --left > 0;
    });
}

void reply_group(call& c, const stream_value& stream, const stream_value::group& group, std::uint64_t count) {
  c.reply.map(7);
  c.reply.bulk("name");
  c.reply.bulk(group.name);
  c.reply.bulk("last-delivered-id");
  say(c.reply, group.last);
  reply_progress(c, stream, group);
  reply_deliveries(
      c, stream.delivery_count(group.number), count, [&](auto see) { stream.walk_deliveries(group.number, {}, see); },
      [&](const stream_value::delivery& each) {
        c.reply.array(4);
        say(c.reply, each.id);
        c.reply.bulk(stream.consumer_at(each.consumer).name);
        c.reply.integer(each.time);
        c.reply.integer(each.count);
      });
  c.reply.bulk("consumers");
  c.reply.array(stream.consumer_count(group.number));
  stream.walk_consumers(group.number, [&](const stream_value::consumer& consumer) {
    c.reply.map(c.knows_newer() ? 5 : 4);
    c.reply.bulk("name");
    c.reply.bulk(consumer.name);
    c.reply.bulk("seen-time");
    c.reply.integer(consumer.seen);
    if (c.knows_newer()) {
      c.reply.bulk("active-time");
      c.reply.integer(consumer.active.value_or(consumer.seen));
    }
    reply_deliveries(
        c, stream.held_count(consumer.number), count,
        [&](auto see) { stream.walk_held(group.number, consumer.number, {}, see); },
        [&](const stream_value::delivery& each) {
          c.reply.array(3);
          say(c.reply, each.id);
          c.reply.integer(each.time);
          c.reply.integer(each.count);
        });
  });
}

void reply_stream(call& c) {
  const auto& stream = described_stream(c);
  if (c.size() == 3) {
    c.reply.map(10);
    reply_head(c, stream);
    c.reply.bulk("groups");
    c.reply.integer(stream.group_count());
    c.reply.bulk("first-entry");
    reply_entry_at(c, stream, 0);
    c.reply.bulk("last-entry");
    return reply_entry_at(c, stream, stream.size() - 1);
  }
  if (!c.is(3, "full") || (c.size() != 4 && (c.size() != 6 || !c.is(4, "count"))))
    refuse_options(c, "XINFO");
  const auto wanted = c.size() == 6 ? c.integer(5) : 10;
  const auto count =
      wanted == 0 ? std::numeric_limits<std::uint64_t>::max() : static_cast<std::uint64_t>(wanted < 0 ? 10 : wanted);
  c.reply.map(9);
  reply_head(c, stream);
  c.reply.bulk("entries");
  auto left = std::min(count, stream.size());
  c.reply.array(left);
  if (left > 0)
    stream.walk(0, [&](const stream_value::entry& each) {
      say(c.reply, each);
      return --left > 0;
    });
  c.reply.bulk("groups");
  c.reply.array(stream.group_count());
  stream.walk_groups([&](const stream_value::group& each) { reply_group(c, stream, each, count); });
}

void reply_groups(call& c) {
  const auto& stream = described_stream(c);
  c.reply.array(stream.group_count());
  stream.walk_groups([&](const stream_value::group& each) {
    c.reply.map(6);
    c.reply.bulk("name");
    c.reply.bulk(each.name);
    c.reply.bulk("consumers");
    c.reply.integer(stream.consumer_count(each.number));
    c.reply.bulk("pending");
    c.reply.integer(stream.delivery_count(each.number));
    c.reply.bulk("last-delivered-id");
    say(c.reply, each.last);
    reply_progress(c, stream, each);
  });
}

void reply_consumers(call& c) {
  const auto& stream = described_stream(c);
  const auto group = named_group(c, stream).number;
  c.reply.array(stream.consumer_count(group));
  stream.walk_consumers(group, [&](const stream_value::consumer& each) {
    c.reply.map(c.knows_newer() ? 4 : 3);
    c.reply.bulk("name");
    c.reply.bulk(each.name);
    c.reply.bulk("pending");
    c.reply.integer(stream.held_count(each.number));
    c.reply.bulk("idle");
    c.reply.integer(std::max<std::int64_t>(c.now() - each.seen, 0));
    if (c.knows_newer()) {
      c.reply.bulk("inactive");
      c.reply.integer(each.active == -1 ? -1 : std::max<std::int64_t>(c.now() - each.active.value_or(each.seen), 0));
    }
  });
}

void xinfo_help(call& c) {
  static constexpr std::string_view help[] = {
      "CONSUMERS <key> <groupname>",
      "    Show consumers of <groupname>.",
      "GROUPS <key>",
      "    Show the stream consumer groups.",
      "STREAM <key> [FULL [COUNT <count>]",
      "    Show information about the stream.",
  };
  reply_help(c.reply, "XINFO", help);
}

// clang-format off
constexpr command stream_info_table[] = {
    {.name = "xinfo", .arity = -2, .summary = "Describe a stream, its groups or their consumers"},
    {.name = "xinfo|consumers", .arity = 4, .flags = readonly, .keys = {key_at(2, reads)}, .run = reply_consumers,
     .tips = varying},
    {.name = "xinfo|groups", .arity = 3, .flags = readonly, .keys = {key_at(2, reads)}, .run = reply_groups},
    {.name = "xinfo|help", .arity = 2, .flags = loading | stale, .run = xinfo_help},
    {.name = "xinfo|stream", .arity = -3, .flags = readonly, .keys = {key_at(2, reads)}, .run = reply_stream},
};
// clang-format on

} // namespace

const command_group stream_info_commands{"stream", stream_info_table};

} // namespace troupe::commands
