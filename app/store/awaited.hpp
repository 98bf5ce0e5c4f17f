/// \file
/// Blocking commands: which keys they wait for, and how they are served when elements arrive.
#pragma once

#include "app/commands/call.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Returns the arguments to keep for a command that blocks. `$` becomes the stream's last id.
[[nodiscard]] std::vector<std::string> kept_arguments(const call& c);

/// Returns the keys that the command waits for, each once. Empty if it cannot block or its arguments are invalid.
[[nodiscard]] std::vector<std::string> awaited_keys(const call& c);

/// Returns the type that the awaited keys must have.
[[nodiscard]] kv::kind awaited_kind(const call& c);

/// Serves the command after `key` has changed, and writes the reply. Returns false, and takes nothing, if there is
/// nothing for the command. Throws `refused` if an error ends the wait.
///
/// `undo` becomes a command that puts back what was taken; it stays empty if nothing has to be put back.
[[nodiscard]] bool serve_from(call& c, std::string_view key, std::vector<std::string>& undo);

/// Returns a text that two blocked commands share only if `key` has something for both or for neither.
/// For example, all consumers of one group share it.
[[nodiscard]] std::string demand_on(const call& c, std::string_view key);

} // namespace troupe::commands
