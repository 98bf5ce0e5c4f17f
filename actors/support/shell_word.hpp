/// \file
/// A path as part of a command that a message suggests.
#pragma once

#include "actors/support/characters.hpp"

#include <string>
#include <string_view>

namespace troupe {

/// Returns `word` so that a shell reads it as one word, unchanged. Quotes it only if that is needed.
/// Control characters become escapes, so the result is also safe for a terminal.
[[nodiscard]] inline std::string shell_word(std::string_view word) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@";
  if (!word.empty() && word.find_first_not_of(plain) == std::string_view::npos)
    return std::string{word};
  std::string quoted;
  for (const char each : word)
    quoted.append(each == '\'' ? "'\\'" : "") += each;
  return '\'' + escape_controls(quoted, "'$'", "''") + '\'';
}

} // namespace troupe
