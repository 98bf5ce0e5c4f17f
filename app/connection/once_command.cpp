#include "app/connection/once_command.hpp"

#include "app/connection/dispatch.hpp"
#include "app/connection/level_commands.hpp"
#include "app/connection/transaction_commands.hpp"
#include "app/node/missing_commands.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/sessions.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>

namespace troupe::resp {

namespace {

constexpr std::string_view bad_number =
    "ERR a command's number in its session is an integer from 0 up, and follows the end; nothing was done";
constexpr std::string_view scan_may_differ =
    "ERR TROUPE.ONCE cannot wrap ZSCAN below feature level 6, because its reply may differ from node to node; this try "
    "did not run, but an earlier one may have; send ZSCAN unwrapped, or run troupe upgrade finish";

/// Returns the bytes of an id, which a client sends as they are or as hexadecimal digits.
std::optional<std::string> session_id(std::string_view word) {
  if (word.size() == commands::session_id_bytes)
    return std::string{word};
  if (word.size() != 2 * commands::session_id_bytes)
    return std::nullopt;
  std::string id;
  for (const auto* at = word.data(); at != word.data() + word.size(); at += 2) {
    unsigned char byte = 0;
    if (std::from_chars(at, at + 2, byte, 16).ptr != at + 2)
      return std::nullopt;
    id += static_cast<char>(byte);
  }
  return id;
}

/// `head` is what `append_once` wrote. A read goes through the log, too, and a large value as one entry.
dispatch_result submit_wrapped_call(const connection_call& c, std::string_view head) {
  auto plan = c.connection.encoder.plan_call(c.row, c.arguments);
  plan.is_read = plan.is_slow_read = false;
  plan.bytes += head.size();
  return c.submit(plan, [&](std::string& out) {
    if (c.row.has(evaluated))
      c.connection.encoder.append_request(out);
    kv::append_opcode(out.append(head), kv::opcode::call);
    commands::append_call(out, c.connection.encoder.header_for(c.row, c.connection.client.database), c.arguments);
  });
}

dispatch_result dispatch_wrapped(const connection_call& c) {
  const auto arguments = c.arguments.subspan(commands::wrapper_words);
  const auto* named = c.connection.node.table.find(arguments.front());
  if (named == nullptr)
    return c.reject(strict_integer(c[3]) ? unknown_command(arguments) : std::string{bad_number});
  const auto& row = commands::resolve(*named, arguments);
  if (const auto error = commands::check_arguments(row, arguments); !error.empty())
    return c.reject(error);
  if (row.name != "exec") {
    if (c.connection.multi.is_open())
      return c.reject("ERR inside MULTI, TROUPE.ONCE can only wrap EXEC; nothing was done");
    if (const auto error = commands::why_not_once(row, arguments); !error.empty())
      return c.reject(error);
  }
  connection_call wrapped{{row, arguments, c.text}, c.connection, &c};
  return dispatch(wrapped);
}

/// Returns whether the wrapped command is ZSCAN, or the EXEC of a transaction that has one.
bool scans_sorted_set(const connection_call& c) {
  if (c.row.name != "exec")
    return c.row.name == "zscan";
  const auto& queued = c.connection.multi.store_commands();
  return std::ranges::find(queued, c.connection.node.table.find("zscan")->number) != queued.end();
}

dispatch_result once(connection_call& c) {
  if (!c.row.takes(c.size()))
    return c.reject(commands::wrong_arity(c.row.name));
  auto result = dispatch_wrapped(c);
  if (result.is_consumed && c.is(commands::wrapper_words, "exec") && c.connection.multi.is_open())
    c.connection.discard_transaction(); // A refused EXEC ends its transaction, too.
  return result;
}

// clang-format off
constexpr commands::command once_rows[] = {
    {.name = "troupe.once", .arity = -5, .flags = noscript | movablekeys | not_queued | wraps, .run = once, .since = feature::client_sessions,
     .summary = "Run a command once, however often it is sent"},
};
// clang-format on

} // namespace

const command_group once_commands{"server", once_rows};

dispatch_result submit_once(const connection_call& c) {
  auto& connection = c.connection;
  const auto& wrapper = *c.wrapper;
  const auto id = session_id(wrapper[1]);
  const auto end = strict_integer(wrapper[2]);
  const auto number = strict_integer(wrapper[3]);
  if (!id)
    return wrapper.reject("ERR a session's id is 16 random bytes, or 32 hexadecimal digits; nothing was done");
  if (!end || *end <= 0)
    return wrapper.reject("ERR a session's end is a Unix time in milliseconds, as an integer; nothing was done");
  if (!number || *number < 0)
    return wrapper.reject(bad_number);
  if (connection.multi.is_aborted())
    return c.error("EXECABORT Transaction discarded because of previous errors; this try did not run, but an earlier "
                   "one may have");
  // A wrapped read runs on every replica, and its reply takes memory. The right to read is not enough for that.
  const bool writes = c.row.name == "exec" ? connection.multi.has_writes() : c.row.is_write_for_clients();
  if (!writes && connection.client.as.may->check(wrapper.row, wrapper.arguments))
    return wrapper.reject("NOPERM TROUPE.ONCE needs the permission +troupe.once to wrap only reads; nothing was done, "
                          "send them unwrapped");
  if (const auto& needs = c.row.level_for(c.arguments) > wrapper.row.since ? c : wrapper;
      connection.node.level < needs.row.level_for(needs.arguments))
    return require_level(needs);
  if (const auto& node = connection.node; !has_feature(node.level, feature::hashed_score_maps) && scans_sorted_set(c))
    return has_feature(node.promised, feature::hashed_score_maps) ? require_level(wrapper, feature::hashed_score_maps)
                                                                  : wrapper.reject(scan_may_differ);
  std::string head;
  commands::append_once(head, {connection.client.as.user, *id, *end, static_cast<std::uint64_t>(*number)});
  auto& replies = connection.requests.replies();
  const auto sequence = replies.next_sequence();
  auto result = c.row.name == "exec" ? submit_transaction(c, head) : submit_wrapped_call(c, head);
  if (replies.next_sequence() > sequence)
    replies.at(sequence).is_once = true;
  return result;
}

} // namespace troupe::resp
