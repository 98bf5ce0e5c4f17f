/// \file
/// HTTP/1.1 requests and responses, and their form on the wire.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::http {

/// The limit for a request's line and headers together. A request has no body.
inline constexpr std::size_t most_request_bytes = std::size_t{16} << 10;

struct request {
  std::string method;
  std::string path; ///< Without the query.
  std::string host;
  std::string authorization;
  bool keeps_alive = false;
  std::string query = {}; ///< As it came, without the question mark.
};

struct response {
  unsigned status = 200;
  std::string body;
  std::string content_type = "text/plain; charset=utf-8";
  std::string security_policy = "default-src 'none'; frame-ancestors 'none'";
  std::vector<std::pair<std::string, std::string>> headers = {};
};

/// Returns a response whose body is one line of text.
[[nodiscard]] inline response text_response(unsigned status, const std::string& line) {
  return {status, line + '\n'};
}

/// Removes the first request from `input`. Returns `monostate` if that is incomplete, and a response if it is invalid.
[[nodiscard]] std::variant<std::monostate, request, response> take_request(std::string& input,
                                                                           bool allows_post = false);

/// Returns the bytes of `what`, as the response to `to`.
[[nodiscard]] std::string wire_form(const response& what, const request& to);

/// Returns the status and body of the response in `input`. Returns nothing if that is incomplete or invalid.
[[nodiscard]] std::optional<response> read_response(const std::string& input);

} // namespace troupe::http
