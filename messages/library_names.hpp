/// \file
/// Advice is written with the server's flags, verbs and signals, and nodes send it to each other in that form.
/// It gets the library's names where it reaches an embedding program.
#pragma once

#include <string>

namespace troupe {

/// The remedy for a time that is ahead. It holds for the store; for an embedder it gains its conditions.
inline constexpr const char* sets_time_back = "the leader sets it back";

/// Returns `text` for the user of the library. `troupe cert` and `troupe recover` stay, since they work on files.
[[nodiscard]] std::string with_library_names(std::string text);

} // namespace troupe
