/// \file
/// MULTI, EXEC, DISCARD, WATCH, UNWATCH and RESET, and what happens to the commands between them.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Adds a command to the open transaction, or aborts that with an error.
[[nodiscard]] dispatch_result queue_command(const connection_call& c);

} // namespace troupe::resp
