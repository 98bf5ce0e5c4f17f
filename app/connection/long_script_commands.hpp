/// \file
/// What becomes of commands while a leader reports a long script: `BUSY`, SCRIPT KILL and FUNCTION STATS.
#pragma once

#include "app/connection/connection_call.hpp"

#include <optional>

namespace troupe::resp {

/// Refuses a command that would wait for a script which has run at this node for `busy-reply-threshold`.
/// Returns nothing for all other commands.
[[nodiscard]] std::optional<dispatch_result> refuse_behind_script(const connection_call& c);

/// Has the leaders kill the scripts that they have reported. Returns nothing if none runs.
[[nodiscard]] std::optional<dispatch_result> kill_scripts(const connection_call& c);

/// Runs FUNCTION STATS, which waits for no long script.
[[nodiscard]] dispatch_result show_function_statistics(const connection_call& c);

} // namespace troupe::resp
