/// \file
/// One client, from its first byte to its last reply. No CAF, no sockets, no clock.
#pragma once

#include "app/connection/connection_call.hpp"
#include "app/protocol/parser.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::resp {

/// Parses the client's input and dispatches each command, until one has to wait or flow control pauses them.
///
/// After each call the owner executes `take_actions`, calls `resume` if there were any, and writes `output`.
class connection {
public:
  /// `node`, `limits` and `to` must outlive the connection.
  connection(client_identity who, node_state& node, const client_limits& limits, submissions& to);
  ~connection();

  // From the client.
  void receive(std::string_view bytes);
  /// No more bytes will come. The connection is over once its complete commands have their replies.
  void end_input() { state_.has_input_ended = true; }
  /// TLS has verified the client's certificate. This comes before the first bytes.
  void accept_certificate();
  /// The client has hung up. Submits the commands that have only waited for a time slice.
  void hang_up();
  /// The socket has written so many bytes of `output`.
  void written(std::size_t bytes);

  /// From a store. `resume` is to follow, behind all outcomes that have come together.
  void receive(const operation_outcome& ended) { state_.client.caching ? receive_in_order(ended) : use_outcome(ended); }

  // From the server.
  /// Passes an event to the pending command, if there is one.
  void notify(const pending_command::event& what);
  /// Runs the commands that wait in the parser, as far as they may run now.
  void resume();
  /// Goes on where the last time slice has ended.
  void take_turn();
  /// Applies the cluster's present users. If the client's user is gone, the connection ends behind its open replies.
  void update_login();
  /// Sends an invalidation that another client has redirected here.
  void push(std::string_view message);
  /// Sends a line of MONITOR. A long one is shared with the other monitors.
  void push(const shared_bytes& line);
  // See `channel_hub::clients`.
  void deliver(std::string_view head, const shared_bytes& body);
  void confirm_changes();
  void end_subscriptions(std::string_view error);
  /// Sends the invalidations of CLIENT TRACKING that are due.
  void send_invalidations();
  /// Uses the outcomes that have waited for the node's replica. Returns whether there were any: `resume` is to follow.
  [[nodiscard]] bool release_outcomes();
  /// `wakes_at` may have come.
  void wake();
  /// Raises the limit of a client that sends all its commands before it reads: see `flow_control::raise_limit`.
  void keep_more_replies();
  /// Replies with an error behind the open replies, drops the input, and ends the connection.
  void dismiss(std::string_view error);
  /// Frees the unsent replies. `is_stuck` holds from now on.
  void drop_output() { state_.requests.replies().drop_output(); }
  /// The client is gone. Returns the entry that ends its blocking commands; empty if it had none.
  [[nodiscard]] std::string leave();
  /// Returns the stores that need that entry.
  [[nodiscard]] const std::set<store_id>& waited_at() const { return state_.waited_at; }

  // For the server.
  [[nodiscard]] bool has_actions() const { return !state_.actions.empty(); }
  [[nodiscard]] client_actions take_actions() { return std::exchange(state_.actions, {}); }
  [[nodiscard]] outbox& output() { return state_.requests.replies().output(); }
  /// Returns when the connection needs `wake`.
  [[nodiscard]] std::optional<instant> wakes_at() const {
    const auto& caching = state_.client.caching;
    const auto pending = pending_ ? pending_->wakes_at() : std::nullopt;
    const auto held = caching ? caching->order().wakes_at() : std::nullopt;
    return held && (!pending || *held < *pending) ? held : pending;
  }
  [[nodiscard]] const client_state& client() const { return state_.client; }
  /// Returns whether a command of the client has no reply yet.
  [[nodiscard]] bool owes_reply() const { return pending_ != nullptr || !state_.requests.is_idle(); }
  /// Returns why the connection was dismissed; empty if it was not.
  [[nodiscard]] const std::string& dismissal() const { return dismissal_; }

  /// Returns whether the socket is to be read. It is not while many commands wait in the parser.
  [[nodiscard]] bool wants_input() const {
    const auto held = parser_.held_bytes();
    return !is_ending()
        && (!has_waiting_command_
            || (is_stranger() ? held < stranger_bytes : state_.requests.flow().may_read_ahead(held)));
  }
  /// Returns whether work is left from a time slice that has ended. `take_turn` is to follow.
  [[nodiscard]] bool wants_turn() const { return is_sliced_ || state_.is_pending_sliced; }
  /// Returns whether the client has never logged in. Such a client holds little, whatever it sends.
  [[nodiscard]] bool is_stranger() const { return !has_logged_in_ && !state_.client.as.may; }
  /// Returns whether commands wait because the client does not read its replies.
  [[nodiscard]] bool waits_for_reader() const {
    return has_waiting_command_ && state_.requests.flow().is_over_limit(output_bytes());
  }
  /// Returns whether the connection accepts no further input.
  [[nodiscard]] bool is_ending() const { return state_.client.is_closing || state_.has_input_ended; }
  /// Returns whether all replies are in `output`. The socket is to be closed once they are written.
  [[nodiscard]] bool is_over() const;
  /// Returns whether the client has left too much unread. The socket is to be closed at once.
  [[nodiscard]] bool is_stuck() const { return state_.requests.replies().is_overflowing(); }

  [[nodiscard]] std::size_t input_bytes() const { return parser_.taken_bytes(); }
  /// Returns the memory that earlier commands have left: see `client_usage`.
  [[nodiscard]] std::size_t remembered_bytes() const { return state_.client.usage.remembered_bytes; }
  [[nodiscard]] std::size_t unsent_bytes() const { return state_.requests.replies().unsent_bytes(); }
  /// Returns the unsent bytes, and those of replies that wait behind an earlier one.
  [[nodiscard]] std::size_t output_bytes() const { return state_.requests.replies().bytes(); }
  /// Returns whether the client is in the middle of an argument of over `piece_bytes`.
  [[nodiscard]] bool sends_large_value() const { return parser_.awaited_argument_bytes() > state_.limits.piece_bytes; }
  [[nodiscard]] std::string_view input_space() const { return parser_.room(); }

private:
  /// A stranger's commands wait beyond so many bytes of unread replies. So does its input, behind a waiting command.
  static constexpr std::size_t stranger_bytes = 1024;

  void run_commands();
  [[nodiscard]] bool runs_beyond_slice() const;
  [[nodiscard]] bool must_yield(std::size_t from) const;
  [[nodiscard]] bool run_command(command_words arguments);
  [[nodiscard]] const commands::command* find(std::string_view name);
  void finish_command(command_words arguments);
  [[nodiscard]] bool repeat_query(const operation_outcome& ended);
  [[nodiscard]] bool is_for_pending(std::uint64_t sequence) const {
    return pending_ && (sequence == pending_sequence_ || sequence == pipeline::preparation_sequence);
  }
  void use_outcome(const operation_outcome& ended);
  void receive_in_order(const operation_outcome& ended);
  void end_operation(const operation_outcome& ended);
  void receive_refusal(const operation_outcome& ended);
  void step_pending(const pending_command::event& what);
  void set_pending(std::unique_ptr<pending_command> pending, std::uint64_t sequence);
  void close(std::string_view why, std::string_view last_reply);

  connection_state state_;
  parser parser_;
  std::uint64_t received_bytes_ = 0;
  bool has_waiting_command_ = false; ///< The parser may hold a command that has not run.
  bool is_sliced_ = false;           ///< Its commands have stopped with the time slice.
  bool has_logged_in_ = false;
  bool has_hung_up_ = false;
  std::unique_ptr<pending_command> pending_;
  std::uint64_t pending_sequence_ = 0; ///< Of its slot, or `pipeline::preparation_sequence`.
  /// The last command that was found, and its spelling. Most clients send the same command again.
  const commands::command* last_found_ = nullptr;
  std::string last_name_;
  std::string dismissal_;
};

} // namespace troupe::resp
