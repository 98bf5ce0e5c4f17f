/// \file
/// HTTP/1.1 requests and responses, and their form on the wire.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::http {

/// The limit for a request's line and headers together. A request has no body.
inline constexpr std::size_t most_request_bytes = std::size_t{16} << 10;

/// Each request of an operator has this header. A web page can set it only for its own site.
inline constexpr const char* tool_header = "Troupe-Admin";
/// The header of a backup's response that has the index of its last entry.
inline constexpr const char* index_header = "Troupe-Index";

struct request {
  std::string method;
  std::string path; ///< Without the query.
  std::string host;
  std::string authorization;
  bool keeps_alive = false;
  std::string query = {};    ///< As it came, without the question mark.
  bool is_from_tool = false; ///< It has `tool_header`, and no `Origin`, which a browser adds to each POST.
};

struct response {
  unsigned status = 200;
  std::string body;
  std::string content_type = "text/plain; charset=utf-8";
  std::string security_policy = "default-src 'none'; frame-ancestors 'none'";
  std::vector<std::pair<std::string, std::string>> headers = {};
  bool is_chunked = false; ///< The body follows as `chunk_form`.
};

/// Returns a response whose body is one line of text.
[[nodiscard]] inline response text_response(unsigned status, const std::string& line) {
  return {status, line + '\n'};
}

/// Returns the response to a method other than GET and HEAD.
[[nodiscard]] response method_refusal();

/// Removes the first request from `input`. Returns `monostate` if that is incomplete, and a response if it is invalid.
[[nodiscard]] std::variant<std::monostate, request, response> take_request(std::string& input,
                                                                           bool allows_post = false);

/// Returns the bytes of `what`, as the response to `to`.
[[nodiscard]] std::string wire_form(const response& what, const request& to);

/// Returns a piece of a chunked body. `bytes` is not empty.
[[nodiscard]] std::string chunk_form(std::string_view bytes);
/// Returns the end of a whole body, with the CRC-32C of all pieces.
[[nodiscard]] std::string last_chunk_form(std::uint32_t checksum);
/// Returns the last bytes of a body that stays incomplete. They have the cause.
[[nodiscard]] std::string failed_chunk_form(const std::string& why);

/// Reads one response. `receive` returns its next bytes, or none at the connection's end.
/// Returns nothing if it is incomplete or invalid, or has a body above 8 MiB.
///
/// A chunked body has any length, and goes to `take` instead. That returns false to give up.
/// If the sender has failed in it, or its checksum is wrong, the result has the status 500 and the cause.
[[nodiscard]] std::optional<response> read_response(const std::function<std::string()>& receive,
                                                    const std::function<bool(std::string_view)>& take = {});

} // namespace troupe::http
