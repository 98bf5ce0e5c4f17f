#include "app/http/messages.hpp"

#include "troupe/entry.hpp"

#include <boost/beast/core/buffers_to_string.hpp>
#include <boost/beast/http/chunk_encode.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>

#include <algorithm>
#include <limits>
#include <sstream>

namespace troupe::http {

namespace beast_http = boost::beast::http;

response method_refusal() {
  auto refusal = text_response(405, "this server only reads; use GET or HEAD");
  refusal.headers.emplace_back("Allow", "GET, HEAD");
  return refusal;
}

std::variant<std::monostate, request, response> take_request(std::string& input, bool allows_post) {
  using beast_http::field;
  if (input.empty())
    return {};
  beast_http::request_parser<beast_http::empty_body> parser;
  parser.header_limit(most_request_bytes);
  boost::beast::error_code fault;
  const auto used = parser.put(boost::asio::buffer(input, most_request_bytes), fault);
  if (fault == beast_http::error::need_more && input.size() < most_request_bytes)
    return {};
  if (fault == beast_http::error::need_more || fault == beast_http::error::header_limit)
    return text_response(431, "the request is longer than 16 KiB");
  if (fault && fault != beast_http::error::body_limit)
    return text_response(400, "this is no HTTP/1.1 request (" + fault.message() + "); Redis clients use another port");

  const auto& parsed = parser.get();
  if (parsed.method() != beast_http::verb::get && parsed.method() != beast_http::verb::head
      && (!allows_post || parsed.method() != beast_http::verb::post))
    return method_refusal();
  if (!parser.is_done())
    return text_response(413, "a request may have no body");
  if (parsed.count(field::host) > 1)
    return text_response(400, "the request has several Host headers");
  input.erase(0, used);
  const std::string target{parsed.target()};
  const auto mark = target.find('?');
  return request{std::string{parsed.method_string()},
                 target.substr(0, mark),
                 std::string{parsed[field::host]},
                 std::string{parsed[field::authorization]},
                 parsed.version() == 11 && parsed.keep_alive(),
                 mark == std::string::npos ? "" : target.substr(mark + 1),
                 parsed.count(tool_header) > 0 && parsed.count(field::origin) == 0};
}

std::string wire_form(const response& what, const request& to) {
  beast_http::response_header<> head;
  head.result(what.status);
  head.set("Content-Type", what.content_type);
  if (what.is_chunked)
    head.set("Transfer-Encoding", "chunked");
  else
    head.set("Content-Length", std::to_string(what.body.size()));
  head.set("Content-Security-Policy", what.security_policy);
  head.set("Cache-Control", "no-store");
  head.set("X-Content-Type-Options", "nosniff");
  head.set("Cross-Origin-Resource-Policy", "same-origin");
  if (!to.keeps_alive)
    head.set("Connection", "close");
  for (const auto& [name, value] : what.headers)
    head.set(name, value);
  std::ostringstream out;
  out << head;
  if (to.method != "HEAD")
    out << what.body;
  return std::move(out).str();
}

std::string chunk_form(std::string_view bytes) {
  return boost::beast::buffers_to_string(beast_http::make_chunk(boost::asio::const_buffer{bytes.data(), bytes.size()}));
}

std::string last_chunk_form(std::uint32_t checksum) {
  return "0;crc32c=" + std::to_string(checksum) + "\r\n\r\n";
}

// It announces a chunk that never comes. So no client takes the body for whole.
std::string failed_chunk_form(const std::string& why) {
  auto line = why.substr(0, 1000);
  std::ranges::replace_if(
      line, [](char each) { return each < ' ' || each > '~'; }, '?');
  beast_http::chunk_extensions extensions;
  extensions.insert("failed", line);
  return '1' + std::string{extensions.str()} + "\r\n";
}

std::optional<response> read_response(const std::function<std::string()>& receive,
                                      const std::function<bool(std::string_view)>& take) {
  using boost::beast::error_code;
  using extension = beast_http::chunk_extensions::value_type;
  beast_http::response_parser<beast_http::string_body> parser;
  std::uint32_t checksum = 0;
  std::string failure;
  auto on_chunk = [&](std::uint64_t size, boost::beast::string_view text, error_code& fault) {
    beast_http::chunk_extensions extensions;
    extensions.parse(text, fault);
    const auto [name, value] = extensions.begin() != extensions.end() ? *extensions.begin() : extension{};
    if (name == "failed")
      failure = std::string{value};
    else if (size == 0 && (name != "crc32c" || value != std::to_string(checksum)))
      failure = "what came is not what the node has sent: its checksum is wrong";
  };
  auto on_bytes = [&](std::uint64_t, boost::beast::string_view text, error_code& fault) {
    const std::string_view bytes{text.data(), text.size()};
    checksum = crc32c(bytes, checksum);
    if (!take || !take(bytes))
      fault = beast_http::error::unexpected_body;
    return bytes.size();
  };
  parser.on_chunk_header(on_chunk);
  parser.on_chunk_body(on_bytes);
  constexpr std::string_view start = "HTTP/";
  for (std::string input; !parser.is_done() && failure.empty();) {
    error_code fault = beast_http::error::need_more;
    if (!input.empty())
      input.erase(0, parser.put(boost::asio::buffer(input), fault));
    if (parser.is_header_done() && parser.chunked())
      parser.body_limit(std::numeric_limits<std::uint64_t>::max());
    if (!fault)
      continue;
    const auto more = fault == beast_http::error::need_more && input.size() < most_request_bytes ? receive() : "";
    input += more;
    if (more.empty() || (!parser.got_some() && !start.starts_with(input.substr(0, start.size()))))
      return std::nullopt;
  }
  if (!failure.empty())
    return text_response(500, failure);
  response whole{parser.get().result_int(), std::move(parser.get().body())};
  for (const auto& each : parser.get())
    whole.headers.emplace_back(each.name_string(), each.value());
  whole.is_chunked = parser.chunked();
  return whole;
}

} // namespace troupe::http
