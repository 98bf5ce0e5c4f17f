/// \file
/// The pending command of BLPOP and its kin. `waiting_command` decides; this connects it to a connection.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Submits a command that waits if there are no elements.
[[nodiscard]] dispatch_result submit_blocking(const connection_call& c);

} // namespace troupe::resp
