/// \file
/// MULTI, EXEC, DISCARD, WATCH, UNWATCH and RESET, and what happens to the commands between them.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Adds a command to the open transaction, or aborts that with an error.
[[nodiscard]] dispatch_result queue_command(const connection_call& c);

/// Executes EXEC. Its entry begins with `head`, which names its session if it has one.
[[nodiscard]] dispatch_result submit_transaction(const connection_call& c, std::string_view head);

} // namespace troupe::resp
