/// \file
/// Commands that wait for elements: what for, and how one is served when there are some.
#pragma once

#include "app/commands/call.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// The arguments as they are kept of a command that begins to wait: `$` becomes the last id that the stream has.
[[nodiscard]] std::vector<std::string> kept_arguments(const call& c);

/// The keys that it waits for, each once. None if it is no command that waits, or its arguments make no sense.
[[nodiscard]] std::vector<std::string> awaited_keys(const call& c);

/// What such a key has to stand for.
[[nodiscard]] kv::kind awaited_kind(const call& c);

/// Serves it from one key that was changed, and replies. False, and nothing done, if there is nothing for it. Throws
/// `refused` with what ends its wait otherwise.
///
/// `undo` becomes a command that puts back what was taken; it stays empty if nothing has to be put back.
[[nodiscard]] bool serve_from(call& c, std::string_view key, std::vector<std::string>& undo);

} // namespace troupe::commands
