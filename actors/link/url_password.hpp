/// \file
/// Keeps passwords out of errors. Users give the URLs of other clients where Troupe takes HOST:PORT.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

namespace troupe {

/// Returns `text` with `***` for its login: `redis://ada:secret@host` gives `redis://***@host`. The scheme is optional.
/// A password may hold any character. So the login ends at the last `@`, and all after `password=` is hidden, too.
[[nodiscard]] inline std::string without_password(std::string_view text) {
  constexpr std::string_view option = "password=";
  const auto found = std::search(text.begin(), text.end(), option.begin(), option.end(),
                                 [](unsigned char a, char b) { return std::tolower(a) == b; });
  const bool has_option = found != text.end();
  const std::string kept{text.begin(), has_option ? found + option.size() : found};
  const auto* const tail = has_option ? "***" : "";
  const auto at = text.rfind('@');
  if (at == text.npos)
    return kept + tail;
  const auto scheme = text.find("://");
  const auto login = scheme < at && scheme == text.find(':') ? scheme + 3 : 0;
  return kept.substr(0, login) + "***" + (at < kept.size() ? kept.substr(at) + tail : "");
}

/// Returns whether `text` has a scheme, and something for `without_password` to hide.
[[nodiscard]] inline bool is_url_with_password(std::string_view text) {
  return text.find("://") != text.npos && without_password(text) != text;
}

} // namespace troupe
