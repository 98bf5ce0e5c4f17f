#include "app/cli/status_over_http.hpp"

#include "app/cli/node_status.hpp"
#include "app/cli/real_time.hpp"
#include "app/http/admin.hpp"
#include "messages/phrases.hpp"

#include <nlohmann/json.hpp>
#include <openssl/evp.h>

#include <algorithm>
#include <span>

namespace troupe {

namespace {

using reply_kind = resp_reply::kind;

/// Returns whether a password stays unseen on its way.
bool is_private_way(const endpoint& at, const server_access& access) {
  return access.credentials || is_loopback(at);
}

std::string request_head(const std::string& line, const endpoint& at) {
  return line + " HTTP/1.1\r\nConnection: close\r\nHost: " + to_string(at) + "\r\n";
}

std::string status_request(const endpoint& at, const server_access& access, bool logs_in) {
  const auto head = request_head("GET /status", at);
  if (!logs_in || access.login().empty())
    return head + "\r\n";
  const auto login = access.user + ':' + access.password;
  std::vector<unsigned char> text(2 * login.size() + 4);
  text.resize(EVP_EncodeBlock(text.data(), reinterpret_cast<const unsigned char*>(login.data()),
                              static_cast<int>(login.size())));
  return head + "Authorization: Basic " + std::string{text.begin(), text.end()} + "\r\n\r\n";
}

/// The secret never goes over a plain network. One with a control character is no node's, and would break its header.
std::string admin_request(const endpoint& at, const server_access& access, std::span<const std::string> words) {
  std::string path;
  for (const auto& each : words)
    path += (path.empty() ? std::string{http::admin_path} : "/") + each;
  auto head = request_head("POST " + path, at) + http::tool_header + ": 1\r\n";
  const auto& secret = access.password;
  if (!secret.empty() && is_private_way(at, access)
      && std::ranges::none_of(secret, [](unsigned char each) { return each < ' ' || each == 0x7f; }))
    head += "Authorization: Bearer " + secret + "\r\n";
  return head + "\r\n";
}

struct http_exchange {
  std::optional<http::response> response;
  std::string trouble; ///< Why there is none.
};

/// `deadline` is asked before each wait.
http_exchange exchange_with(const endpoint& at, const server_access& access, const std::string& request,
                            const std::function<instant()>& deadline,
                            const std::function<bool(std::string_view)>& take = {}) {
  auto connection = resp_client::connect(at, deadline() - now(), access.credentials);
  connection.send_plain(request, deadline());
  std::string trouble = "what answers there sends no valid HTTP";
  const auto receive = [&] {
    std::string bytes;
    for (const auto until = deadline(); bytes.empty() && connection.is_open() && now() < until;)
      bytes = connection.receive_bytes(std::max(until - now(), duration::zero()));
    if (bytes.empty())
      trouble = connection.is_open() ? phrases::timed_out : connection.trouble();
    return bytes;
  };
  auto response = http::read_response(receive, take);
  return {std::move(response), std::move(trouble)};
}

std::optional<http::response> fetch_status(const endpoint& at, const server_access& access, bool logs_in,
                                           instant deadline) {
  return exchange_with(at, access, status_request(at, access, logs_in), [deadline] { return deadline; }).response;
}

std::string first_line_of(const http::response& response) {
  return response.body.substr(0, response.body.find('\n'));
}

std::optional<resp_reply> read_over_http(const endpoint& at, const server_access& access, http_use use,
                                         const std::vector<std::string>& command, instant deadline) {
  const bool reads = use == http_use::status && (command.back() == "STATUS" || command.back() == "WAIT");
  // Over a plain network the password waits until the node asks for it. One that requires TLS never does.
  const bool is_safe = is_private_way(at, access);
  auto response = fetch_status(at, access, is_safe, deadline);
  if (reads && !is_safe && response && response->status == 401 && !access.login().empty())
    response = fetch_status(at, access, true, deadline);
  if (!response)
    return std::nullopt;
  const auto line = first_line_of(*response);
  const auto status = read_status(line);
  const auto code = response->status;
  if (!status && code != 401 && code != 403 && code != 503)
    return std::nullopt;
  const std::string how_to_admit = "set admin_secret or admin_certificates in its troupe::serve_http";
  if (!reads && status && status->is_embedded)
    return resp_reply{reply_kind::error,
                      use == http_use::admin
                          ? "ERR this node is embedded in a program that admits no operators; " + how_to_admit
                          : "ERR this node is embedded in a program, and serves only troupe status, member, transfer "
                            "and backup; that program does the rest"};
  if (!reads)
    return resp_reply{reply_kind::error,
                      "ERR this is the node's HTTP port, which serves only troupe status"
                          + (use == http_use::admin && !status ? "; for an embedded node, " + how_to_admit : "")};
  if (!status)
    return resp_reply{reply_kind::error, (code == 401 ? "NOAUTH " : code == 403 ? "DENIED " : "LOADING ") + line};
  if (command.back() == "STATUS")
    return resp_reply{reply_kind::bulk, line};
  return status->leader != nobody
      ? resp_reply{reply_kind::status, "OK"}
      : resp_reply{reply_kind::error, std::string{phrases::not_done} + "no leader is known"};
}

resp_reply member_rows_in(const std::string& text) try {
  resp_reply rows{reply_kind::array, {}};
  for (const auto& each : nlohmann::json::parse(text).get<std::vector<std::vector<std::string>>>()) {
    auto& row = rows.elements.emplace_back(resp_reply{reply_kind::array, {}});
    for (const auto& cell : each)
      row.elements.push_back({reply_kind::bulk, cell});
  }
  return rows;
} catch (const nlohmann::json::exception&) {
  return {reply_kind::error, "ERR what answers there lists no members"};
}

resp_reply admin_reply_in(const http_exchange& made) {
  if (!made.response)
    return {reply_kind::lost, made.trouble};
  const auto line = first_line_of(*made.response);
  switch (made.response->status) {
  case 200:
    return line.empty()         ? resp_reply{reply_kind::status, "OK"}
        : line.starts_with('[') ? member_rows_in(line)
                                : resp_reply{reply_kind::bulk, line};
  case http::status_not_done: return {reply_kind::error, phrases::not_done + line};
  case http::status_unknown:
    return {reply_kind::error, "UNCERTAIN unknown: " + line + "; it is safe to give the command again"};
  case 401:
  case 403: return {reply_kind::error, "DENIED " + line};
  case 503: return {reply_kind::error, "LOADING " + line};
  default: return {reply_kind::error, "ERR " + line};
  }
}

} // namespace

std::optional<resp_reply> call_over_http(const endpoint& at, const server_access& access, http_use use,
                                         const std::vector<std::string>& command, instant deadline) {
  if (use != http_use::admin)
    return read_over_http(at, access, use, command, deadline);
  const auto request = admin_request(at, access, std::span{command}.subspan(1));
  const auto made = exchange_with(at, access, request, [deadline] { return deadline; });
  const bool only_reads = command.back() == "STATUS";
  const auto code = made.response ? made.response->status : 0;
  if (code == 405 || code == 404 || code == 501) // The port admits no operators, or is no node's.
    return read_over_http(at, access, use, command, deadline);
  return made.response || !only_reads ? std::optional{admin_reply_in(made)} : std::nullopt;
}

resp_reply stream_backup(const endpoint& at, const server_access& access, duration timeout,
                         const std::function<bool(std::string_view)>& take) {
  const auto made = exchange_with(
      at, access, admin_request(at, access, std::vector<std::string>{"backup"}), [timeout] { return now() + timeout; },
      take);
  if (!made.response || made.response->status != 200)
    return admin_reply_in(made);
  for (const auto& [name, value] : made.response->headers)
    if (name == http::index_header && made.response->is_chunked)
      return {reply_kind::integer, {}, std::strtoll(value.c_str(), nullptr, 10)};
  return {reply_kind::error, "ERR what answers there sends no backup"};
}

} // namespace troupe
