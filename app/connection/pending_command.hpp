/// \file
/// The one thing that a connection waits for before it runs its next command.
#pragma once

#include "actors/link/tickets.hpp"
#include "app/health/status.hpp"
#include "app/protocol/slots.hpp"
#include "app/store/waiting_calls.hpp"
#include "messages/feature_level.hpp"
#include "troupe/client_messages.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace troupe::resp {

struct connection_state;

/// A pending command is one of two kinds. Most own the last slot of the reply queue, and end with its reply.
/// A preparation has no slot. Its command stays in the parser, and is dispatched again when the preparation is done.
class pending_command {
public:
  /// The command's operation has ended. If Raft refused it, `reply` is the error for the client.
  struct answered {
    std::string_view reply;
    std::optional<refusal> refused = {};
    store_id store = root_store; ///< Where it has run.
    bool is_relayed = false;     ///< The leader has answered, so this node's replica may be behind the reply.
  };
  /// Follows `client_action::fetch_status`. Null: the peer did not answer.
  struct status_received {
    const node_status* status;
  };
  /// Follows `client_action::change_members` and `change_shards`.
  struct members_changed {
    const change_result& result;
  };
  /// Follows `client_action::raise_level`.
  struct level_decided {
    const level_outcome& outcome;
  };
  /// The node's replica has served or dropped this blocked client; or any, if it is null.
  struct waiter_changed {
    const commands::waiter_id* waiter;
  };
  struct unblocked {
    bool with_error;
  };
  struct reports_arrived {}; ///< Follows `client_action::await_reports`.
  struct rights_changed {};  ///< The client's user has other rules.
  struct woken {};           ///< `wakes_at` has come.
  struct dismissed {};       ///< The connection ends behind its open replies.
  using event = std::variant<answered, status_received, members_changed, level_decided, waiter_changed, unblocked,
                             woken, dismissed, reports_arrived, rights_changed>;

  struct output {
    bool is_done = false;
    std::string reply = {};   ///< If it is done. A preparation has none.
    std::string entry = {};   ///< To be submitted, if it is not done. `answered` follows.
    bool was_waiting = false; ///< The client asked to wait, so the time until the reply does not count as slow.
  };

  /// What the client waits for, as far as others have to know.
  enum class blocking : std::uint8_t {
    no,
    sleep,    ///< DEBUG SLEEP.
    replicas, ///< WAIT.
    elements,
  };

  virtual ~pending_command() = default;

  /// A command ignores the events that do not concern it.
  [[nodiscard]] virtual output step(const event& what, connection_state& connection) = 0;
  /// The connection is gone, so no event follows.
  virtual void abandon(connection_state& /*connection*/) {}
  [[nodiscard]] virtual std::optional<instant> wakes_at() const { return std::nullopt; }
  [[nodiscard]] virtual blocking blocks() const { return blocking::no; }
  /// Returns whether the end of the client's input ends the connection without this reply, as in Redis.
  /// `is_stopping`: the node has ended that input, and the client still reads.
  [[nodiscard]] virtual bool ends_with_input(bool /*is_stopping*/) const { return false; }
};

/// What became of a command that was dispatched.
struct dispatch_result {
  bool is_consumed = true; ///< False: the command stays in the parser, and is dispatched again.
  std::unique_ptr<pending_command> pending = {};

  /// The command has its reply, or its operation is submitted.
  static dispatch_result done() { return {}; }
  /// Earlier replies or the end of a pause have to come first.
  static dispatch_result postponed() { return {false}; }
  /// `command` gives the reply to the last slot.
  static dispatch_result awaiting(std::unique_ptr<pending_command> command) { return {true, std::move(command)}; }
  static dispatch_result preparing(std::unique_ptr<pending_command> preparation) {
    return {false, std::move(preparation)};
  }
};

} // namespace troupe::resp
