#include "app/connection/subscription_commands.hpp"

#include <algorithm>
#include <vector>

namespace troupe::resp {

namespace {

constexpr std::string_view subscription_in_transaction = "ERR Command not allowed inside a transaction";
constexpr std::string_view too_many_subscriptions =
    "ERR a client may have 64 channels and patterns, of 64 bytes each at most; nothing was subscribed";

bool is_for_patterns(const connection_call& c) {
  return c.row.name.starts_with('p');
}

void append_confirmation(std::string& out, const connection_call& c, std::optional<std::string_view> name) {
  const auto& client = c.connection.client;
  append_push_header(out, 3, client.resp3);
  commands::reply_writer reply{out, client.resp3};
  reply.bulk(c.row.name);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(client.subscribed.all().size());
}

/// Returns why the command cannot subscribe to all its names; empty if it can.
std::string why_not_subscribed(const connection_call& c) {
  const auto names = c.arguments.subspan(1);
  const auto& subscribed = c.connection.client.subscribed;
  if (names.size() > subscriptions::most)
    return std::string{too_many_subscriptions};
  auto count = subscribed.all().size();
  for (const auto name : names) {
    count += subscribed.contains(name, is_for_patterns(c)) ? 0 : 1;
    if (count > subscriptions::most || name.size() > subscriptions::most_name_bytes)
      return std::string{too_many_subscriptions};
    if (!is_sentinel_subscription(name, is_for_patterns(c)))
      return "ERR '" + std::string{c.row.name} + "' is not supported for '" + std::string{name}
      + "': there is no publish and subscribe yet, except for Sentinel's events such as +switch-master";
  }
  return {};
}

dispatch_result subscribe(connection_call& c) {
  auto& connection = c.connection;
  if (connection.multi.is_open())
    return c.abort(subscription_in_transaction);
  if (!connection.requests.is_idle())
    return dispatch_result::postponed(); // A message must not overtake earlier replies, or the confirmation.
  connection.node.slice.spend(time_slice::quantum);
  if (const auto error = why_not_subscribed(c); !error.empty())
    return c.reject(error);
  std::string confirmations;
  for (const auto name : c.arguments.subspan(1)) {
    connection.client.subscribed.add(name, is_for_patterns(c));
    append_confirmation(confirmations, c, name);
  }
  connection.node.subscribers.insert(connection.client.who.id);
  connection.requests.reply_to(c, confirmations);
  return dispatch_result::done();
}

dispatch_result unsubscribe(connection_call& c) {
  auto& connection = c.connection;
  auto& subscribed = connection.client.subscribed;
  if (connection.multi.is_open())
    return c.abort(subscription_in_transaction);
  if (c.size() > most_node_arguments)
    return c.reject("ERR this command takes 16384 arguments at most; send fewer at a time");
  std::vector<std::string> names{c.arguments.begin() + 1, c.arguments.end()};
  for (const auto& each : subscribed.all())
    if (c.size() == 1 && each.is_pattern == is_for_patterns(c))
      names.push_back(each.name);
  std::string confirmations;
  for (const auto& name : names) {
    subscribed.remove(name, is_for_patterns(c));
    append_confirmation(confirmations, c, name);
  }
  if (names.empty())
    append_confirmation(confirmations, c, std::nullopt);
  if (subscribed.empty())
    connection.node.subscribers.erase(connection.client.who.id);
  connection.node.slice.spend(confirmations.size());
  connection.requests.reply_to(c, confirmations);
  return dispatch_result::done();
}

constexpr commands::command_flags subscription_flags = noscript | loading | stale | harmless | not_queued;

// clang-format off
constexpr commands::command subscription_rows[] = {
    {.name = "psubscribe", .arity = -2, .flags = subscription_flags, .run = subscribe,
     .summary = "Receive the events of Sentinel that match patterns"},
    {.name = "punsubscribe", .arity = -1, .flags = subscription_flags, .run = unsubscribe,
     .summary = "End subscriptions to patterns"},
    {.name = "subscribe", .arity = -2, .flags = subscription_flags, .run = subscribe,
     .summary = "Receive events of Sentinel"},
    {.name = "unsubscribe", .arity = -1, .flags = subscription_flags, .run = unsubscribe,
     .summary = "End subscriptions to channels"},
};
// clang-format on

} // namespace

const command_group subscription_commands{"pubsub", subscription_rows};

std::optional<dispatch_result> restrict_subscriber(const connection_call& c) {
  const auto name = c.row.name;
  if (c.connection.client.resp3 || name.ends_with("subscribe") || name == "ping" || name == "quit" || name == "reset")
    return std::nullopt;
  return c.reject("ERR Can't execute '" + std::string{c.row.listed_name()}
                  + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
}

bool may_keep_subscriptions(const client_state& client) {
  return std::ranges::all_of(client.subscribed.all(), [&](const auto& each) {
    return client.as.may && client.as.may->allows_channel(each.name, each.is_pattern);
  });
}

} // namespace troupe::resp
