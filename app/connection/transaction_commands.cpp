#include "app/connection/transaction_commands.hpp"
#include "app/connection/level_commands.hpp"

#include "app/connection/authorization.hpp"
#include "app/connection/node_execution.hpp"
#include "app/connection/subscription_commands.hpp"
#include "app/node/missing_commands.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/reply_parts.hpp"
#include "app/store/watching.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace troupe::resp {

namespace {

std::vector<std::string_view> words_of(const queued_node_command& queued) {
  return {queued.arguments.begin(), queued.arguments.end()};
}

/// Runs the node commands of a transaction once the log has committed the others, and merges the replies.
/// Many of them take several time slices.
class pending_exec final : public pending_command {
public:
  pending_exec(std::vector<queued_node_command> queued, std::uint64_t sequence, bool has_writes,
               const node_status* status)
      : queued_{std::move(queued)}, sequence_{sequence}, has_writes_{has_writes}, status_{status != nullptr
                                                                                              ? std::optional{*status}
                                                                                              : std::nullopt} {}

  output step(const event& what, connection_state& connection) override {
    if (const auto* answer = std::get_if<answered>(&what); answer != nullptr && from_store_.empty()) {
      if (!answer->reply.starts_with('*') || answer->reply.starts_with("*-"))
        return finish(std::string{answer->reply}, connection);
      rest_ = from_store_ = answer->reply;
      copy(rest_.find("\r\n") + 2);
      connection.pending_bytes += from_store_.size();
    } else if (!wait_.ends_with(what, connection)) {
      return {};
    }
    const auto present_status = std::exchange(connection.status, status_ ? &*status_ : nullptr);
    if (const auto& slice = connection.node.slice; !slice.is_over()) // It gets a whole slice, so that few are split.
      for (const auto until = slice.turn_time() + time_slice::length;
           next_ < queued_.size() && slice.turn_time() < until && run(queued_[next_], connection);)
        ++next_;
    connection.status = present_status;
    if (next_ < queued_.size()) {
      wait_.begin(connection);
      return {};
    }
    connection.client.skip_countdown = std::min(connection.client.skip_countdown, 1U);
    return finish(std::move(whole_.append(rest_)), connection);
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return wait_.wakes_at(); }

private:
  void copy(std::size_t bytes) {
    whole_ += rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
  }

  /// Returns false if the command is unfinished.
  bool run(const queued_node_command& queued, connection_state& connection) {
    if (!connection.client.has_unfinished_handler()) {
      for (; position_ < queued.position; ++position_)
        copy(first_reply_bytes(rest_));
      rest_.remove_prefix(first_reply_bytes(rest_)); // The placeholder.
      ++position_;
    }
    const auto arguments = words_of(queued);
    const auto room = kv::max_answer_bytes - std::min(kv::max_answer_bytes, whole_.size() + rest_.size());
    const auto own = run_node_handler(connection, *queued.row, arguments, true, room, has_writes_);
    if (connection.client.has_unfinished_handler())
      return false;
    whole_ += own.empty() ? reply::ok : own; // CLIENT REPLY OFF has no reply, and an array has no place for that.
    connection.pending_bytes += own.size();
    if (queued.row->has(audited))
      audit(connection, {*queued.row, arguments});
    return true;
  }

  output finish(std::string reply, connection_state& connection) const {
    if (auto& caching = connection.client.caching) {
      caching->unmark();
      // A transaction that turns tracking on has read its own keys untracked: the client must not keep them.
      if (std::ranges::any_of(queued_, [](const auto& each) { return each.row->name == "client|tracking"; }))
        caching->order().invalidate_all_after(sequence_);
    }
    return {.is_done = true, .reply = std::move(reply)};
  }

  std::vector<queued_node_command> queued_;
  std::uint64_t sequence_;
  bool has_writes_;
  std::optional<node_status> status_; ///< As it was at EXEC, if a command needs it.
  handler_wait wait_;
  std::string from_store_;
  std::string_view rest_; ///< Of `from_store_`.
  std::string whole_;
  std::size_t next_ = 0;     ///< In `queued_`.
  std::size_t position_ = 0; ///< In the reply.
};

/// The store answers with the index of its last entry. The keys must not change behind that entry.
class pending_watch final : public pending_command {
public:
  pending_watch(command_words keys, bool registers) : keys_{keys.begin(), keys.end()}, registers_{registers} {}

  output step(const event& what, connection_state& connection) override {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    const auto text = answer->reply;
    std::uint64_t index = 0;
    if (!text.starts_with(':') || std::from_chars(text.data() + 1, text.data() + text.size(), index).ec != std::errc{})
      return fail(*answer, connection);
    if (connection.node.shards)
      connection.multi.set_slot(slot_of(keys_.front()));
    for (auto& each : keys_)
      connection.multi.watch({connection.client.database, index, std::move(each), registers_});
    return {.is_done = true, .reply = std::string{reply::ok}};
  }

private:
  output fail(const answered& answer, connection_state& connection) const {
    for (const auto& each : keys_)
      connection.multi.refuse_watch(connection.client.database, each);
    if (answer.refused == refusal::uncertain) // A registration that nobody uses has no effect.
      return {.is_done = true,
              .reply = error_reply(refusal_text(refusal::uncertain, false, connection.node, answer.store))};
    return {.is_done = true, .reply = std::string{answer.reply}};
  }

  std::vector<std::string> keys_;
  bool registers_;
};

dispatch_result multi(connection_call& c) {
  if (c.connection.multi.is_open())
    return c.error("ERR MULTI calls can not be nested");
  c.connection.multi.open(c.connection.client.database);
  // The transaction opens even so. The commands behind it must not run one by one.
  if (!has_feature(c.connection.node.level, feature::transactions))
    return c.abort(
        "ERR MULTI is not served yet: not every node of the cluster runs a release that knows it; nothing is "
        "carried out until EXEC or DISCARD");
  return c.reply(reply::ok);
}

dispatch_result discard(connection_call& c) {
  if (!c.connection.multi.is_open())
    return c.error("ERR DISCARD without MULTI");
  c.connection.discard_transaction();
  return c.reply(reply::ok);
}

std::size_t entry_bytes(const transaction& queued) {
  std::size_t bytes = 16;
  for (const auto& each : queued.queued())
    bytes += kv::encoded_argument_bytes(each.content.size() + 1);
  for (const auto& each : queued.watched())
    bytes += kv::encoded_argument_bytes(each.key.size() + 16);
  return bytes;
}

/// Returns the pending command of a submitted transaction; null if the store's answer is the whole reply.
std::unique_ptr<pending_command> await_exec(connection_state& connection) {
  for (const auto number : connection.multi.store_commands())
    connection.node.statistics.answered(number, 0, false, false);
  auto queued = connection.multi.take_node_commands();
  if (queued.empty())
    return nullptr;
  connection.pending_bytes = connection.multi.memory_bytes();
  return std::make_unique<pending_exec>(std::move(queued), connection.requests.replies().next_sequence() - 1,
                                        connection.multi.has_writes(), connection.status.value_or(nullptr));
}

dispatch_result exec(connection_call& c) {
  return submit_transaction(c, {});
}

dispatch_result watch(connection_call& c) {
  if (c.connection.multi.is_open())
    return c.error("ERR WATCH inside MULTI is not allowed");
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed(); // The watch begins behind all earlier commands.
  const auto& node = c.connection.node;
  const bool registers = has_feature(node.level, feature::exact_watch);
  if (!registers && has_feature(node.promised, feature::exact_watch) && !c.connection.prepared.level_refused)
    return require_level(c, feature::exact_watch); // After a restart, the node may only lag behind the level.
  const auto keys = c.arguments.subspan(1);
  const auto encode = [&](std::string& out) {
    if (!registers)
      return kv::append_opcode(out, kv::opcode::watch);
    commands::append_watch(out, c.connection.client.database, keys,
                           node.shards ? commands::most_watched_keys_of_shard : commands::most_watched_keys);
  };
  const operation_plan plan{.is_read = !registers, .bytes = registers ? commands::watch_entry_bytes(keys.size()) : 1};
  auto result = c.submit(plan, encode, [&] { return std::make_unique<pending_watch>(keys, registers); });
  if (result.is_consumed && !result.pending) // The node is busy.
    c.note_refusal();
  return result;
}

dispatch_result unwatch(connection_call& c) {
  c.connection.unwatch();
  return c.reply(reply::ok);
}

/// As in Redis, EXEC has checked the watched keys by now.
void queued_unwatch(node_call& c) {
  c.reply.ok();
}

dispatch_result reset(connection_call& c) {
  auto& connection = c.connection;
  if (!connection.client.subscribed.empty()) { // The messages until then come in the client's present protocol.
    if (connection.requests.is_idle())
      drop_subscriptions(connection);
    return dispatch_result::postponed();
  }
  if (connection.client.caching && !connection.requests.is_idle())
    return dispatch_result::postponed(); // The open replies still need their invalidations.
  connection.discard_transaction();
  connection.node.monitors.erase(connection.client.who.id);
  static_cast<client_options&>(connection.client) = {};
  log_in_by_default(connection);
  return c.reply("+RESET\r\n");
}

/// Returns why the command cannot be part of this transaction; empty if it can.
std::string why_not_queued(const connection_call& c) {
  const auto most = c.connection.limits.command_bytes;
  if (c.connection.multi.bytes() + entry_encoder::encoded_bytes(c.arguments) > most)
    return "ERR the transaction is larger than --max-command-size allows (" + std::to_string(most)
        + " bytes); nothing will be carried out";
  return c.row.has(no_multi | alone) ? std::string{not_in_transaction} : "";
}

// clang-format off
constexpr commands::command transaction_rows[] = {
    {.name = "discard", .arity = 1, .flags = noscript | loading | stale | fast | allow_busy | not_queued,
     .run = discard, .summary = "Drop a transaction"},
    {.name = "exec", .arity = 1, .flags = noscript | loading | stale | skip_slowlog | not_queued, .run = exec,
     .summary = "Execute a transaction"},
    {.name = "multi", .arity = 1, .flags = noscript | loading | stale | fast | allow_busy | not_queued, .run = multi,
     .summary = "Begin a transaction"},
    {.name = "unwatch", .arity = 1, .flags = noscript | loading | stale | fast | allow_busy, .run = unwatch,
     .run_queued = queued_unwatch, .summary = "Forget the keys that are watched"},
    {.name = "watch", .arity = -2, .flags = noscript | loading | stale | fast | allow_busy | not_queued,
     .keys = {key_range(1, -1, inspects)}, .run = watch, .since = feature::transactions,
     .summary = "Have the next transaction fail if a key changes before it"},
};
constexpr commands::command reset_rows[] = {
    {.name = "reset", .arity = 1, .flags = noscript | loading | stale | fast | no_auth | allow_busy | not_queued,
     .run = reset, .summary = "Put the connection back to how it began"},
};
// clang-format on

} // namespace

const command_group transaction_commands{"transactions", transaction_rows};
const command_group reset_commands{"connection", reset_rows};

dispatch_result submit_transaction(const connection_call& c, std::string_view head) {
  auto& connection = c.connection;
  auto& queued = connection.multi;
  if (!queued.is_open()) // As in Redis, the keys stay watched.
    return c.error("ERR EXEC without MULTI");
  if (queued.is_aborted()) {
    connection.discard_transaction();
    return c.error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (queued.needs_status() && !connection.status) // The status lasts for one step, so nothing may postpone EXEC then.
    return connection.requests.is_idle() ? fetch_status(connection) : dispatch_result::postponed();
  bool is_submitted = false;
  const auto encode = [&](std::string& out) {
    is_submitted = true;
    if (queued.has_scripts())
      connection.encoder.append_request(out);
    kv::append_opcode(out.append(head), kv::opcode::exec);
    commands::append_transaction(out, connection.client.resp3, queued.watched(), queued.queued());
  };
  const auto request_bytes = queued.has_scripts() ? connection.encoder.request_bytes() : 0;
  const operation_plan plan{.bytes = request_bytes + head.size() + entry_bytes(queued),
                            .values = 1,
                            .is_slow_read = head.empty() && queued.is_slow_read()};
  auto result = c.submit(plan, encode, [&] { return await_exec(connection); });
  connection.node.slice.spend(queued.memory_bytes());
  if (is_submitted) // The entry ends the watches.
    queued.close();
  else if (result.is_consumed)
    connection.discard_transaction();
  return result;
}

dispatch_result queue_command(const connection_call& c) {
  auto& connection = c.connection;
  auto& queued = connection.multi;
  if (const auto error = why_not_queued(c); !error.empty())
    return c.abort(error);
  // At level 0, MULTI itself has aborted the transaction.
  if (c.row.level_for(c.arguments) > std::max(connection.node.level, 1U))
    return require_level(c);
  // Group 0 of a sharded cluster has no keys, so its mark says nothing of eviction.
  const bool shards_evict =
      connection.node.shards && connection.node.settings.now().policy != kv::eviction_policy::noeviction;
  if (c.row.takes_memory() && connection.node.is_marked_full && !shards_evict)
    return c.reject(commands::out_of_memory);
  if (c.row.runs_in_store())
    queued.queue_for_store(c.row, connection.encoder.embedded_call(c.row, c.arguments, queued.database()));
  else
    queued.queue_for_node(c.row, c.arguments);
  if (const auto number = c.row.name == "select" ? strict_integer(c[1]) : std::nullopt;
      number && *number >= 0 && *number < kv::databases::count)
    queued.select(static_cast<std::uint8_t>(*number));
  if (auto& caching = connection.client.caching)
    caching->queue(c.row, c.arguments);
  return c.reply("+QUEUED\r\n");
}

} // namespace troupe::resp
