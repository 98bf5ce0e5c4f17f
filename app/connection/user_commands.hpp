/// \file
/// Takes a change of the users through the log, and waits until it holds at all nodes.
#pragma once

#include "app/connection/connection_call.hpp"

#include <memory>

namespace troupe::resp {

/// Submits the entry of `client_state::user_change`. The command that is returned ends with the entry's reply.
[[nodiscard]] std::unique_ptr<pending_command> submit_wanted_user_change(connection_state& connection);

} // namespace troupe::resp
