/// \file
/// What users wrote, as it is shown to them again.
#pragma once

#include "actors/support/characters.hpp"

#include <string>
#include <string_view>

namespace troupe {

/// Returns `text` as valid UTF-8 without control characters, which a terminal would obey. Cuts it if it is long.
[[nodiscard]] inline std::string in_plain(std::string_view text, std::size_t longest = 120) {
  return escape_controls(whole_characters(text, longest)) + (text.size() > longest ? "..." : "");
}

/// The same, in quotes.
[[nodiscard]] inline std::string shown(std::string_view text) {
  return '"' + in_plain(text) + '"';
}

} // namespace troupe
