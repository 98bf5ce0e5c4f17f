// PUBLISH and PUBSUB. Both count the subscribers of all nodes. Each node delivers the messages to its own.
#include "app/commands/call.hpp"
#include "app/commands/glob.hpp"
#include "app/commands/pubsub/sentinel_channels.hpp"
#include "app/commands/scan.hpp"
#include "app/commands/subcommands.hpp"
#include "app/commands/table.hpp"
#include "messages/features.hpp"

#include <memory>
#include <optional>
#include <string>

namespace troupe::commands {

namespace {

using kv::channel_kind;

std::uint64_t subscribers_by_pattern(const call& c, std::string_view channel) {
  const auto& channels = c.all.shared().channels;
  const auto work_for = [&](const kv::pattern_list::pattern& each) {
    if (!each.compiled)
      each.compiled = std::make_shared<const glob>(std::string_view{each.key}.substr(1));
    return call::element_work + each.compiled->work_for(channel.size());
  };
  if (constexpr std::size_t long_bytes = 1024; channel.size() > long_bytes) { // Otherwise matching costs little more.
    std::uint64_t work = 0;
    static_cast<void>(channels.subscribers_by_pattern([&](const auto& each) { return work += work_for(each), false; }));
    c.foresee(work);
  }
  return channels.subscribers_by_pattern([&](const kv::pattern_list::pattern& each) {
    c.spend(work_for(each));
    return each.compiled->matches(channel);
  });
}

template <channel_kind kind>
void publish(call& c) {
  if (c[1].size() > kv::most_channel_bytes)
    call::refuse_at_limit("ERR a channel's name may have 65536 bytes at most; nothing was published");
  if (is_for_sentinel(kind, c[1]))
    call::refuse("ERR this channel is reserved for the events of Sentinel; use another name");
  const auto count = c.all.shared().channels.subscribers(kind, c[1])
      + (kind == channel_kind::plain ? subscribers_by_pattern(c, c[1]) : 0);
  if (auto* feed = c.all.context().feed; feed != nullptr && (count > 0 || c.all.context().is_shard))
    feed->publish(kind, c[1], c[2]);
  c.reply.integer(count);
}

template <channel_kind kind>
void list_channels(call& c) {
  if (c.size() > 3)
    refuse_options(c, "PUBSUB");
  const auto pattern = c.size() == 3 ? std::optional{pattern_of(c, 2)} : std::nullopt;
  std::string found;
  std::uint64_t count = 0;
  c.all.shared().channels.walk(kind, [&](std::string_view name, std::uint64_t) {
    if (pattern && !pattern->matches(name))
      return;
    c.reply.require_room(found.size());
    ++count;
    reply::append_bulk(found, name);
  });
  c.reply.array(count);
  c.reply.raw(found);
}

template <channel_kind kind>
void count_subscribers(call& c) {
  c.reply.array(2 * (c.size() - 2));
  for (const auto name : c.arguments.subspan(2)) {
    c.reply.bulk(name);
    c.reply.integer(c.all.shared().channels.subscribers(kind, name));
  }
}

void count_patterns(call& c) {
  c.reply.integer(c.all.shared().channels.patterns());
}

void pubsub_help(call& c) {
  static constexpr std::string_view help[] = {
      "CHANNELS [<pattern>]",
      "    Return the channels that have subscribers at any node, or those that match <pattern>.",
      "NUMPAT",
      "    Return how many different patterns have subscribers.",
      "NUMSUB [<channel> ...]",
      "    Return how many clients of all nodes subscribe to each channel by its name.",
      "SHARDCHANNELS [<pattern>]",
      "    Like CHANNELS, for sharded channels.",
      "SHARDNUMSUB [<shardchannel> ...]",
      "    Like NUMSUB, for sharded channels.",
  };
  reply_help(c.reply, "PUBSUB", help);
}

constexpr command_flags counting_flags = pubsub | loading | stale;

// clang-format off
constexpr command publishing_table[] = {
    {.name = "publish", .arity = 3, .flags = counting_flags | fast | logged, .run = publish<channel_kind::plain>,
     .since = feature::pubsub, .summary = "Send a message to the subscribers of a channel"},
    {.name = "pubsub", .arity = -2, .summary = "List and count subscriptions"},
    {.name = "pubsub|channels", .arity = -2, .flags = counting_flags, .run = list_channels<channel_kind::plain>,
     .since = feature::pubsub},
    {.name = "pubsub|help", .arity = 2, .flags = loading | stale, .run = pubsub_help, .since = feature::pubsub,
     .acl_remove = category("pubsub")},
    {.name = "pubsub|numpat", .arity = 2, .flags = counting_flags, .run = count_patterns, .since = feature::pubsub},
    {.name = "pubsub|numsub", .arity = -2, .flags = counting_flags, .run = count_subscribers<channel_kind::plain>,
     .since = feature::pubsub},
    {.name = "pubsub|shardchannels", .arity = -2, .flags = counting_flags, .run = list_channels<channel_kind::sharded>,
     .since = feature::pubsub},
    {.name = "pubsub|shardnumsub", .arity = -2, .flags = counting_flags,
     .run = count_subscribers<channel_kind::sharded>, .since = feature::pubsub},
    {.name = "spublish", .arity = 3, .flags = counting_flags | fast | logged, .run = publish<channel_kind::sharded>,
     .since = feature::pubsub, .summary = "Send a message to the subscribers of a sharded channel"},
};
// clang-format on

} // namespace

const command_group publishing_commands{"pubsub", publishing_table};

} // namespace troupe::commands
