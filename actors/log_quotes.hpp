/// \file
/// Words as the value of a `key=value` log line.
#pragma once

#include "actors/support/characters.hpp"

#include <string>
#include <string_view>

namespace troupe {

/// `words` in quotes, so that nothing in them ends the value or the line: quotes and backslashes get a backslash,
/// control characters and bytes that are no UTF-8 become `\xNN`. All else stays as it is.
[[nodiscard]] inline std::string in_log_quotes(std::string_view words) {
  std::string result;
  for (const char c : words)
    result.append(c == '"' || c == '\\' ? "\\" : "") += c;
  return '"' + escape_controls(result) + '"';
}

} // namespace troupe
