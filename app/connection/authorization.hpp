/// \file
/// Decides whether a client may run a command.
#pragma once

#include "app/connection/connection_call.hpp"

#include <optional>

namespace troupe::resp {

/// Logs the client in as the user `default`, if that needs no password from where it connects.
void log_in_by_default(connection_state& connection);

/// Returns nothing if the command may run. Otherwise the client has an error, or the node first asks for the users.
[[nodiscard]] std::optional<dispatch_result> authorize(const connection_call& c);

/// Logs the use of a command that has the flag `audited`.
void audit(connection_state& connection, const client_request& request);

} // namespace troupe::resp
