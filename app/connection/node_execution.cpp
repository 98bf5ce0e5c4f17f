#include "app/connection/node_execution.hpp"

#include "app/commands/limit_errors.hpp"
#include "app/connection/level_commands.hpp"
#include "app/connection/subscription_commands.hpp"
#include "app/connection/user_commands.hpp"
#include "app/node/reply_order.hpp"
#include "app/store/change_reports.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

/// The commands that are in the parser when the status arrives all get that one.
class status_lookup final : public pending_command {
public:
  output step(const event& what, connection_state& connection) override {
    const auto* received = std::get_if<status_received>(&what);
    if (received != nullptr)
      connection.status = received->status;
    return {.is_done = received != nullptr};
  }
};

/// Waits until the shards report their changes to this node.
class tracking_start final : public pending_command {
public:
  output step(const event& what, connection_state& /*connection*/) override {
    return {.is_done = std::holds_alternative<reports_arrived>(what)};
  }
};

/// Calls an unfinished handler again until it replies.
class pending_handler final : public pending_command {
public:
  explicit pending_handler(const connection_call& c) : row_{c.row}, arguments_{c.arguments.begin(), c.arguments.end()} {
    wait_.begin(c.connection);
  }

  output step(const event& what, connection_state& connection) override {
    if (!wait_.ends_with(what, connection))
      return {};
    const std::vector<std::string_view> arguments{arguments_.begin(), arguments_.end()};
    auto reply = run_node_handler(connection, row_, arguments, false);
    if (!connection.client.has_unfinished_handler())
      return {.is_done = true, .reply = std::move(reply)};
    wait_.begin(connection);
    return {};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return wait_.wakes_at(); }

private:
  const commands::command& row_;
  std::vector<std::string> arguments_;
  handler_wait wait_;
};

/// Gives the reply to PING once a read is answered. If that is refused, the client learns that its cache may be stale.
class pending_ping final : public pending_command {
public:
  explicit pending_ping(std::string reply) : reply_{std::move(reply)} {}

  output step(const event& what, connection_state& connection) override {
    if (std::holds_alternative<reports_arrived>(what))
      return {.is_done = true, .reply = std::move(reply_)};
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    if (answer->refused)
      return {.is_done = true, .reply = std::string{answer->reply}};
    if (connection.node.shards) {
      connection.actions.emplace_back(client_action::await_reports{});
      return {};
    }
    // The target of a REDIRECT has no `reply_order` that would wait for the replica.
    if (answer->is_relayed && !connection.client.caching)
      reply_.insert(0, all_invalidated_message);
    return {.is_done = true, .reply = std::move(reply_)};
  }

private:
  std::string reply_;
};

/// As in Redis, the invalidations of all completed writes precede the reply. A subscriber's PING has its own fence.
bool awaits_invalidations(const connection_call& c) {
  const auto& client = c.connection.client;
  return client.resp3 && c.row.name == "ping" && client.subscribed.empty()
      && c.connection.node.tracked->concerns(client.who.id);
}

bool starts_tracking_shards(const connection_call& c) {
  const auto& shards = c.connection.node.shards;
  return shards && !shards->is_tracking && c.row.name == "client|tracking" && c.is(2, "on")
      && !c.connection.client.who.origin.is_sentinel_client;
}

dispatch_result ping_after_read(const connection_call& c) {
  return c.submit(
      {.is_read = true, .bytes = 1}, [](std::string& out) { kv::append_opcode(out, kv::opcode::dbsize); },
      [&] { return std::make_unique<pending_ping>(run_node_handler(c.connection, c.row, c.arguments, false)); });
}

} // namespace

void handler_wait::begin(connection_state& connection) {
  if (const auto& wanted = connection.client.user_change; wanted && !wanted->reply)
    change_ = submit_wanted_user_change(connection);
  else
    connection.is_pending_sliced = true;
}

bool handler_wait::ends_with(const pending_command::event& what, connection_state& connection) {
  if (!change_)
    return std::holds_alternative<pending_command::woken>(what);
  auto next = change_->step(what, connection);
  if (!next.is_done)
    return false;
  connection.client.user_change->reply = std::move(next.reply);
  change_.reset();
  return true;
}

dispatch_result execute_at_node(connection_call& c) {
  if (awaits_invalidations(c)) [[unlikely]]
    return ping_after_read(c);
  if (!c.connection.requests.is_idle() && c.row.name == "client|tracking")
    return dispatch_result::postponed(); // Earlier commands keep the mode that they were sent in.
  if (starts_tracking_shards(c)) [[unlikely]] {
    if (!has_feature(c.connection.node.level, feature::shard_reports))
      return require_level(c, feature::shard_reports);
    c.connection.actions.emplace_back(client_action::await_reports{});
    return dispatch_result::preparing(std::make_unique<tracking_start>());
  }
  if (c.row.has(needs_status) && !c.connection.status)
    return fetch_status(c.connection);
  auto reply = run_node_handler(c.connection, c.row, c.arguments, false);
  if (c.connection.client.has_unfinished_handler()) [[unlikely]] {
    c.connection.requests.reserve(c);
    return dispatch_result::awaiting(std::make_unique<pending_handler>(c));
  }
  if (c.connection.client.subscribed.has_changes()) [[unlikely]] {
    c.connection.requests.reserve(c);
    submit_changes(c.connection, c.connection.requests.replies().next_sequence() - 1, std::move(reply));
  } else {
    c.connection.requests.reply_to(c, reply);
  }
  return dispatch_result::done();
}

std::string run_node_handler(connection_state& connection, const commands::command& row, command_words arguments,
                             bool is_queued, std::size_t most_bytes, bool follows_writes) {
  const auto* status = connection.status.value_or(nullptr);
  if (row.has(needs_status) && status == nullptr)
    return error_reply(refusal_text(refusal::stopped, false));
  const auto error_at_limit = [&](std::string_view text) {
    return error_reply(std::string{text}.append(follows_writes ? commands::writes_have_run : ""));
  };
  // These take another command as their arguments, and walk it once.
  if (arguments.size() > most_node_arguments && !row.name.starts_with("command|getkeys") && row.name != "acl|dryrun")
    return error_at_limit("ERR this command takes 16384 arguments at most; send fewer at a time");
  const auto own_limit = most_node_reply_bytes + entry_encoder::encoded_bytes(arguments);
  connection.publish_usage();
  std::string reply;
  node_call call{connection.node,
                 connection.client,
                 connection.actions,
                 arguments,
                 commands::reply_writer{reply, connection.client.resp3, std::min(most_bytes, own_limit)},
                 status,
                 is_queued};
  call.reply.set_level(connection.node.coming_level());
  try {
    (row.run_queued != nullptr ? row.run_queued : std::get<commands::node_handler>(row.run))(call);
  } catch (const commands::reply_too_large&) {
    reply = error_at_limit(most_bytes < own_limit ? commands::read_too_large
                                                  : "ERR the reply would exceed the limit of 16 MiB; ask for less");
  }
  connection.node.slice.spend(row.has(fast) ? time_slice::least_work + reply.size() : time_slice::quantum);
  return reply;
}

dispatch_result fetch_status(connection_state& connection) {
  connection.actions.emplace_back(client_action::fetch_status{});
  return dispatch_result::preparing(std::make_unique<status_lookup>());
}

} // namespace troupe::resp
