/// \file
/// Requests and replies as they stand on the wire.
#pragma once

#include <string>
#include <vector>

namespace troupe::resp::resp_text {

inline std::string bulk(const std::string& value) {
  return "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
}

inline std::string request(const std::vector<std::string>& arguments) {
  auto text = "*" + std::to_string(arguments.size()) + "\r\n";
  for (const auto& each : arguments)
    text += bulk(each);
  return text;
}

} // namespace troupe::resp::resp_text
