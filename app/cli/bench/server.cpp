#include "app/cli/bench/server.hpp"

#include "actors/client/resp_client.hpp"
#include "app/cli/bench/error_counts.hpp"
#include "app/cli/node_status.hpp"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <vector>

namespace troupe::bench {

namespace {

struct numeric {
  server_address address;
  endpoint words;
};

/// All addresses of a host, or why it has none.
std::variant<std::vector<numeric>, std::string> look_up(const endpoint& where) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const auto fault = ::getaddrinfo(where.host.c_str(), std::to_string(where.port).c_str(), &hints, &found);
      fault != 0)
    return ::gai_strerror(fault);
  std::vector<numeric> all;
  for (const auto* each = found; each != nullptr; each = each->ai_next) {
    std::array<char, NI_MAXHOST> host{};
    if (::getnameinfo(each->ai_addr, each->ai_addrlen, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) != 0)
      continue;
    auto& one = all.emplace_back();
    std::memcpy(&one.address.at, each->ai_addr, each->ai_addrlen);
    one.address.size = each->ai_addrlen;
    one.words = {host.data(), where.port};
  }
  ::freeaddrinfo(found);
  return all;
}

std::variant<found_server, no_server> question(resp_client& client, const bench_settings& settings) {
  resp_reply password;
  if (!settings.access.login().empty()) // A server without one complains, and then serves.
    password = client.call(settings.access.login(), settings.timeout);
  const auto pong = client.call({"PING"}, settings.timeout);
  if (password.is_error("DENIED") || (password.what == resp_reply::kind::error && !settings.access.user.empty()))
    return no_server{exit_code::failed, with_remedy(password.text)};
  if (client.has_tls_failed())
    return no_server{exit_code::unreachable, client.trouble()};
  if (pong.is_lost())
    return no_server{exit_code::unreachable, pong.text + "; --at wants the address at which Redis clients are served"};
  if (pong.what == resp_reply::kind::error) {
    const auto& why = password.what == resp_reply::kind::error ? password.text : pong.text;
    return no_server{exit_code::failed, with_remedy(why)};
  }
  const auto answer = ask_status(client, settings.timeout);
  const auto* status = std::get_if<node_status>(&answer);
  if (status == nullptr)
    return found_server{}; // Another server.
  if (status->leader == nobody)
    return no_server{exit_code::no_leader,
                     "node " + std::to_string(status->id.value())
                         + " knows no leader, so it can serve nothing"
                           "; start more of its cluster's nodes, or wait until they have elected one"};
  found_server result;
  if (status->leader != status->id)
    result.remark = "node " + std::to_string(status->id.value()) + " is a follower, which passes requests on to node "
        + std::to_string(status->leader.value())
        + ": the figures are those of this way; for the leader's own, give its "
          "address as --at";
  return result;
}

} // namespace

std::variant<found_server, no_server> find_server(const bench_settings& settings) {
  const auto looked_up = look_up(settings.at);
  if (const auto* why = std::get_if<std::string>(&looked_up))
    return no_server{exit_code::unreachable, *why + "; name another host with --at"};
  const auto& all = std::get<std::vector<numeric>>(looked_up);
  std::string trouble = "has no address";
  for (const auto& each : all) {
    // One that swallows everything leaves the next its share of the time.
    auto client = resp_client::connect(each.words, settings.timeout / static_cast<std::int64_t>(all.size()));
    trouble = client.trouble();
    if (!client.is_open())
      continue;
    if (settings.access.credentials)
      client.start_tls(settings.access.credentials, tls::to_host(settings.at.host), settings.timeout);
    auto result = question(client, settings);
    if (auto* server = std::get_if<found_server>(&result))
      server->address = {each.address.at, each.address.size, settings.access.credentials, settings.at.host};
    return result;
  }
  return no_server{exit_code::unreachable, trouble + "; start a server there, or name another address with --at"};
}

} // namespace troupe::bench
