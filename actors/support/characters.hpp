/// \file
/// Untrusted bytes as characters of UTF-8.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// One character, or one byte that is no UTF-8.
struct utf8_character {
  std::string_view bytes;
  std::optional<char32_t> code; ///< Nothing if the byte is no UTF-8.

  /// Returns whether a terminal may obey it: U+0000 to U+001F, and U+007F to U+009F.
  [[nodiscard]] bool is_control() const { return code && (*code < 0x20 || (*code >= 0x7f && *code <= 0x9f)); }
};

/// `text` must not be empty.
[[nodiscard]] utf8_character first_character(std::string_view text);

/// Returns the start of `text` that has at most `most_bytes`, and ends inside no character.
[[nodiscard]] std::string_view whole_characters(std::string_view text, std::size_t most_bytes);

/// Replaces control characters, and bytes that are no UTF-8. Each byte becomes `\xNN` between `before` and `after`.
[[nodiscard]] std::string escape_controls(std::string_view text, std::string_view before = {},
                                          std::string_view after = {});

} // namespace troupe
