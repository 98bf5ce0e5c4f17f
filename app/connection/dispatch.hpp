/// \file
/// Decides what becomes of a command, by its row: an error, a pause, a place in the transaction, or its handler.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Returns the table of all commands: those of the store, of the node and of the connection.
[[nodiscard]] const commands::command_table& all_commands(bool is_sharded = false);

/// The connection has no pending command.
[[nodiscard]] dispatch_result dispatch(connection_call& c);

} // namespace troupe::resp
