#include "app/cli/status_over_http.hpp"

#include "app/cli/node_status.hpp"
#include "app/cli/real_time.hpp"
#include "app/http/messages.hpp"
#include "messages/phrases.hpp"

#include <openssl/evp.h>

namespace troupe {

namespace {

std::string status_request(const endpoint& at, const server_access& access, bool logs_in) {
  const auto head = "GET /status HTTP/1.1\r\nConnection: close\r\nHost: " + to_string(at) + "\r\n";
  if (!logs_in || access.login().empty())
    return head + "\r\n";
  const auto login = access.user + ':' + access.password;
  std::vector<unsigned char> text(2 * login.size() + 4);
  text.resize(EVP_EncodeBlock(text.data(), reinterpret_cast<const unsigned char*>(login.data()),
                              static_cast<int>(login.size())));
  return head + "Authorization: Basic " + std::string{text.begin(), text.end()} + "\r\n\r\n";
}

std::optional<http::response> fetch_status(const endpoint& at, const server_access& access, bool logs_in,
                                           instant deadline) {
  constexpr std::size_t most_bytes = std::size_t{8} << 20;
  auto connection = resp_client::connect(at, deadline - now(), access.credentials);
  connection.send_plain(status_request(at, access, logs_in), deadline);
  for (std::string input; connection.is_open() && now() < deadline && input.size() < most_bytes;) {
    input += connection.receive_bytes(std::max(deadline - now(), duration::zero()));
    if (auto whole = http::read_response(input))
      return whole;
    if (!std::string_view{"HTTP/"}.starts_with(input.substr(0, 5)))
      break;
  }
  return std::nullopt;
}

} // namespace

std::optional<resp_reply> call_over_http(const endpoint& at, const server_access& access,
                                         const std::vector<std::string>& command, instant deadline) {
  using kind = resp_reply::kind;
  // Over a plain network the password waits until the node asks for it. One that requires TLS never does.
  const bool is_safe = access.credentials || is_loopback(at);
  auto response = fetch_status(at, access, is_safe, deadline);
  if (!is_safe && response && response->status == 401 && !access.login().empty())
    response = fetch_status(at, access, true, deadline);
  if (!response)
    return std::nullopt;
  const auto line = response->body.substr(0, response->body.find('\n'));
  const auto status = read_status(line);
  const auto code = response->status;
  if (!status && code != 401 && code != 403 && code != 503)
    return std::nullopt;
  if (command.empty() || (command.back() != "STATUS" && command.back() != "WAIT"))
    return resp_reply{kind::error,
                      status && status->is_embedded
                          ? "ERR this node is embedded in a program, and serves only troupe status; that program "
                            "changes its members, shards and leader"
                          : "ERR this is the node's HTTP port, which serves only troupe status"};
  if (!status)
    return resp_reply{kind::error, (code == 401 ? "NOAUTH " : code == 403 ? "DENIED " : "LOADING ") + line};
  if (command.back() == "STATUS")
    return resp_reply{kind::bulk, line};
  return status->leader != nobody ? resp_reply{kind::status, "OK"}
                                  : resp_reply{kind::error, std::string{phrases::not_done} + "no leader is known"};
}

} // namespace troupe
