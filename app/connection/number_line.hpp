/// \file
/// Reads the counts in the answers of shards, so that those can be joined.
#pragma once

#include <charconv>
#include <cstdint>
#include <string_view>

namespace troupe::resp {

/// Removes a line such as `*3` or `:7` from the front of `reply`, and returns its number.
inline std::uint64_t take_number_line(std::string_view& reply) {
  std::uint64_t number = 0;
  const auto end = reply.find("\r\n");
  std::from_chars(reply.data() + (reply.front() >= '0' && reply.front() <= '9' ? 0 : 1), reply.data() + end, number);
  reply.remove_prefix(end + 2);
  return number;
}

} // namespace troupe::resp
