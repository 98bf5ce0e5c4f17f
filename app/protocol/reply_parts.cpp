#include "app/protocol/reply_parts.hpp"

#include "app/protocol/integer.hpp"

#include <algorithm>
#include <cstdint>

namespace troupe::resp {

std::size_t first_reply_bytes(std::string_view replies) {
  std::size_t at = 0;
  for (std::uint64_t missing = 1; missing > 0; --missing) {
    const auto end = replies.find("\r\n", at);
    if (end == std::string_view::npos)
      return replies.size();
    const auto type = replies[at];
    const auto count = strict_integer(replies.substr(at + 1, end - at - 1)).value_or(-1);
    at = end + 2;
    if (count < 0)
      continue; // Nothing follows, or it is a line and no number.
    const auto held = static_cast<std::uint64_t>(count);
    if (type == '$' || type == '=' || type == '!')
      at += std::min<std::uint64_t>(held + 2, replies.size() - at);
    else if (type == '*' || type == '~' || type == '>')
      missing += held;
    else if (type == '%')
      missing += 2 * held;
    else if (type == '|')
      missing += 2 * held + 1; // What it is about follows.
  }
  return at;
}

} // namespace troupe::resp
