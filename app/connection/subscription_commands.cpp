#include "app/connection/subscription_commands.hpp"

#include "app/commands/pubsub/sentinel_channels.hpp"
#include "app/connection/node_execution.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <vector>

namespace troupe::resp {

namespace {

void write_confirmation(node_call& c, std::string_view command, std::optional<std::string_view> name) {
  const auto& subscribed = c.client.subscribed;
  const auto sharded = subscribed.count(channel_kind::sharded);
  append_push_header(c.reply.out(), 3, c.client.resp3);
  c.reply.bulk(command);
  name ? c.reply.bulk(*name) : c.reply.null();
  c.reply.integer(channel_kind_of(command) == channel_kind::sharded ? sharded : subscribed.size() - sharded);
}

/// Reserves room for all names of the command, and returns an empty text. Otherwise returns the error.
std::string_view reserve_subscriptions(const node_call& c, channel_kind kind) {
  const auto& subscribed = c.client.subscribed;
  auto count = subscribed.size();
  auto name_bytes = subscribed.name_bytes();
  std::size_t all_bytes = 0;
  std::size_t node_bytes = 0;
  for (const auto name : c.arguments.subspan(1)) {
    if (name.size() > kv::most_channel_bytes)
      return "ERR a channel or pattern may have 65536 bytes at most; nothing was subscribed";
    if (!subscribed.contains(kind, name)) {
      ++count;
      name_bytes += name.size();
      node_bytes += subscription_bytes(kind, name);
    }
    all_bytes += name.size();
    if (count > subscriptions::most || std::max(name_bytes, all_bytes) > subscriptions::most_name_bytes)
      return "ERR a client may have 131072 subscriptions, with 8 MiB of names; nothing was subscribed";
    if (!c.node.channels.has_room(node_bytes))
      return "ERR the subscriptions of this node would take over 128 MiB; nothing was subscribed, use another node";
    if (kind == channel_kind::pattern && !commands::glob::within_limits(name))
      return commands::glob::too_long_error;
  }
  c.node.channels.reserve(c.client.who.id, node_bytes);
  return {};
}

void subscribe(node_call& c) {
  const auto command = lower_case(c[0]);
  const auto kind = channel_kind_of(command);
  if (kind == channel_kind::sharded && c.is_queued)
    return c.reply.error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  if (const auto error = reserve_subscriptions(c, kind); !error.empty())
    return c.reply.error(error);
  c.client.subscribed.fence();
  for (const auto name : c.arguments.subspan(1)) {
    c.client.subscribed.add(kind, name, c.client.who.origin.is_sentinel_client);
    write_confirmation(c, command, name);
  }
}

void unsubscribe(node_call& c) {
  const auto command = lower_case(c[0]);
  const auto kind = channel_kind_of(command);
  auto& subscribed = c.client.subscribed;
  const auto names =
      c.size() == 1 ? subscribed.names(kind) : std::vector<std::string>{c.arguments.begin() + 1, c.arguments.end()};
  subscribed.fence();
  for (const auto& name : names) {
    subscribed.remove(kind, name);
    write_confirmation(c, command, name);
  }
  if (names.empty())
    write_confirmation(c, command, std::nullopt);
}

/// A confirmation must leave at its place among the messages, so no earlier reply may hold it up.
dispatch_result change_subscriptions(connection_call& c) {
  auto& connection = c.connection;
  if (connection.requests.has_operations())
    return dispatch_result::postponed();
  if (connection.node.sentinel.is_cut_off(connection.node.now) && !is_local_subscription(c))
    return c.error(refusal_text(refusal::no_leader, false));
  auto& replies = connection.requests.replies();
  const auto sequence = replies.next_sequence();
  auto result = execute_at_node(c);
  if (!connection.unconfirmed.empty() && connection.unconfirmed.back().sequence == sequence)
    replies.at(sequence).is_muted = false; // As in Redis, CLIENT REPLY does not silence confirmations.
  return result;
}

constexpr commands::command_flags subscription_flags = pubsub | noscript | loading | stale | harmless;

// clang-format off
constexpr commands::command subscription_rows[] = {
    {.name = "psubscribe", .arity = -2, .flags = subscription_flags, .run = change_subscriptions,
     .run_queued = subscribe, .since = feature::pubsub, .summary = "Receive the messages of channels that match patterns"},
    {.name = "punsubscribe", .arity = -1, .flags = subscription_flags, .run = change_subscriptions,
     .run_queued = unsubscribe, .since = feature::pubsub, .summary = "End subscriptions to patterns"},
    {.name = "ssubscribe", .arity = -2, .flags = subscription_flags, .run = change_subscriptions,
     .run_queued = subscribe, .since = feature::pubsub, .summary = "Receive the messages of sharded channels"},
    {.name = "subscribe", .arity = -2, .flags = subscription_flags, .run = change_subscriptions,
     .run_queued = subscribe, .since = feature::pubsub, .summary = "Receive the messages of channels"},
    {.name = "sunsubscribe", .arity = -1, .flags = subscription_flags, .run = change_subscriptions,
     .run_queued = unsubscribe, .since = feature::pubsub, .summary = "End subscriptions to sharded channels"},
    {.name = "unsubscribe", .arity = -1, .flags = subscription_flags, .run = change_subscriptions,
     .run_queued = unsubscribe, .since = feature::pubsub, .summary = "End subscriptions to channels"},
};
// clang-format on

} // namespace

const command_group subscription_commands{"pubsub", subscription_rows};

bool is_local_subscription(const connection_call& c) {
  const auto is_local = [&](auto name) { return commands::is_for_sentinel(channel_kind_of(c.row.name), name); };
  return c.row.name.ends_with("unsubscribe") || c.connection.client.who.origin.is_sentinel_client
      || (c.row.name.ends_with("subscribe") && std::ranges::all_of(c.arguments.subspan(1), is_local));
}

void submit_changes(connection_state& connection, std::uint64_t sequence, std::string reply) {
  connection.node.channels.submit(connection.client.who.id, connection.client.subscribed.take_changes());
  connection.unconfirmed_bytes += reply.size();
  connection.unconfirmed.push_back({sequence, std::move(reply)});
}

bool hold_after_own_message(connection_state& connection, std::uint64_t sequence, std::string_view answer) {
  if (has_feature(connection.node.coming_level(), feature::redis_7_2))
    return false;
  const auto number = connection.requests.replies().at(sequence).mark.command;
  const auto is_row = [&](std::string_view name) { return connection.node.table.find(name)->number == number; };
  if (!answer.starts_with(':') || answer.starts_with(":0") || (!is_row("publish") && !is_row("spublish")))
    return false;
  connection.client.subscribed.fence();
  submit_changes(connection, sequence, std::string{answer});
  return true;
}

void drop_subscriptions(connection_state& connection) {
  connection.client.subscribed.remove_all();
  submit_changes(connection, pipeline::preparation_sequence, {});
}

std::optional<dispatch_result> await_earlier_changes(const connection_call& c) {
  auto& connection = c.connection;
  if (c.row.is_write() || !connection.node.channels.log().has_requests()
      || std::exchange(connection.prepared.has_fenced, true))
    return std::nullopt;
  connection.client.subscribed.fence_in_log();
  submit_changes(connection, pipeline::preparation_sequence, {});
  return dispatch_result::postponed();
}

std::optional<dispatch_result> restrict_subscriber(const connection_call& c) {
  const auto& connection = c.connection;
  const auto name = c.row.name;
  const bool is_confirmed_in_turn = name.ends_with("subscribe") || name == "ping";
  if (!connection.unconfirmed.empty()
      && (!is_confirmed_in_turn || connection.unconfirmed_bytes > connection.limits.output_pause_bytes))
    return dispatch_result::postponed();
  if (connection.client.resp3 || is_confirmed_in_turn || name == "quit" || name == "reset")
    return std::nullopt;
  return c.reject("ERR Can't execute '" + std::string{c.row.listed_name()}
                  + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
}

bool may_keep_subscriptions(const client_state& client) {
  if (client.subscribed.empty() || !client.as.may)
    return client.subscribed.empty();
  std::size_t work = 0;
  for (const auto kind : {channel_kind::plain, channel_kind::pattern, channel_kind::sharded})
    for (const auto& name :
         client.as.may->has_all_channels() ? std::vector<std::string>{} : client.subscribed.names(kind))
      if (!client.as.may->allows_channel(name, kind == channel_kind::pattern, work))
        return false;
  return true;
}

} // namespace troupe::resp
