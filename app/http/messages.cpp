#include "app/http/messages.hpp"

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>

#include <sstream>

namespace troupe::http {

namespace beast_http = boost::beast::http;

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
      && (!allows_post || parsed.method() != beast_http::verb::post)) {
    auto refusal = text_response(405, "this server only reads; use GET or HEAD");
    refusal.headers.emplace_back("Allow", "GET, HEAD");
    return refusal;
  }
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
                 mark == std::string::npos ? "" : target.substr(mark + 1)};
}

std::string wire_form(const response& what, const request& to) {
  beast_http::response_header<> head;
  head.result(what.status);
  head.set("Content-Type", what.content_type);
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

std::optional<response> read_response(const std::string& input) {
  beast_http::response_parser<beast_http::string_body> parser;
  parser.eager(true);
  boost::beast::error_code fault;
  parser.put(boost::asio::buffer(input), fault);
  return parser.is_done() ? std::optional{response{parser.get().result_int(), parser.get().body()}} : std::nullopt;
}

} // namespace troupe::http
