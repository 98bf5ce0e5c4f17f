/// \file
/// The words of a command, which compare without case.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

namespace troupe {

/// The arguments of a command, its name first, in the client's spelling.
using command_words = std::span<const std::string_view>;

[[nodiscard]] constexpr char lower_case(char letter) {
  return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter + ('a' - 'A')) : letter;
}

[[nodiscard]] inline std::string lower_case(std::string_view text) {
  std::string result{text};
  for (auto& each : result)
    each = lower_case(each);
  return result;
}

[[nodiscard]] inline std::string upper_case(std::string_view text) {
  std::string result{text};
  for (auto& each : result)
    each = each >= 'a' && each <= 'z' ? static_cast<char>(each - ('a' - 'A')) : each;
  return result;
}

/// Returns whether `text`, in any case, is the lower-case `word`.
[[nodiscard]] inline bool is_word(std::string_view text, std::string_view word) {
  return std::equal(text.begin(), text.end(), word.begin(), word.end(),
                    [](char given, char wanted) { return lower_case(given) == wanted; });
}

/// Returns whether any of `arguments` is the lower-case `word`.
[[nodiscard]] inline bool has_word(command_words arguments, std::string_view word) {
  return std::any_of(arguments.begin(), arguments.end(), [word](auto each) { return is_word(each, word); });
}

} // namespace troupe
