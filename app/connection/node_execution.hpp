/// \file
/// Runs the commands that the node executes without the log.
#pragma once

#include "app/connection/connection_call.hpp"

#include <memory>
#include <optional>
#include <string>

namespace troupe::resp {

/// What an unfinished node handler waits for: the connection's next turn, or a change of the users.
class handler_wait {
public:
  /// Call after a handler has left its command unfinished.
  void begin(connection_state& connection);
  /// Returns whether the handler is to be called again now.
  [[nodiscard]] bool ends_with(const pending_command::event& what, connection_state& connection);
  [[nodiscard]] std::optional<instant> wakes_at() const { return change_ ? change_->wakes_at() : std::nullopt; }

private:
  std::unique_ptr<pending_command> change_;
};

/// Runs a command whose row has a node handler, and replies.
[[nodiscard]] dispatch_result execute_at_node(connection_call& c);

/// Runs a row's node handler, or its `run_queued`, and returns the reply. The reply is empty for CLIENT REPLY OFF.
/// A reply of over `most_bytes`, or beyond `most_node_reply_bytes`, becomes an error.
/// A row with `needs_status` needs `connection_state::status`.
[[nodiscard]] std::string run_node_handler(connection_state& connection, const commands::command& row,
                                           command_words arguments, bool is_queued,
                                           std::size_t most_bytes = kv::max_answer_bytes, bool follows_writes = false);

/// Starts the preparation that sets `connection_state::status`.
[[nodiscard]] dispatch_result fetch_status(connection_state& connection);

} // namespace troupe::resp
