/// \file
/// A path as part of a command that a message suggests.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// Returns `word` so that a shell reads it as one word, unchanged. Quotes it only if that is needed.
/// Control characters become escapes, so the result is also safe for a terminal.
[[nodiscard]] inline std::string shell_word(std::string_view word) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=.,:/@";
  constexpr std::string_view digits = "0123456789abcdef";
  if (!word.empty() && word.find_first_not_of(plain) == std::string_view::npos)
    return std::string{word};
  std::string quoted = "'";
  for (const char each : word) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte < 0x20 || byte == 0x7f)
      quoted += std::string{"'$'\\x"} + digits[byte >> 4] + digits[byte & 15] + "''";
    else if (each == '\'')
      quoted += "'\\''";
    else
      quoted += each;
  }
  return quoted + '\'';
}

} // namespace troupe
