#include "actors/link/socket.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <memory>

namespace troupe {

namespace {

using address_list = std::unique_ptr<addrinfo, decltype(&freeaddrinfo)>;

/// Asks getaddrinfo; null and `fault` set if it has nothing to say.
address_list find_addresses(const endpoint& where, int flags, int& fault) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  fault = getaddrinfo(where.host.c_str(), std::to_string(where.port).c_str(), &hints, &found);
  return {fault == 0 ? found : nullptr, &freeaddrinfo};
}

std::vector<socket_address> to_addresses(const address_list& list) {
  std::vector<socket_address> addresses;
  for (const auto* at = list.get(); at != nullptr; at = at->ai_next) {
    socket_address address;
    std::memcpy(&address.bytes, at->ai_addr, at->ai_addrlen);
    address.size = at->ai_addrlen;
    addresses.push_back(address);
  }
  return addresses;
}

std::string lookup_words(const endpoint& where, int fault) {
  return "cannot resolve " + where.host + ": " + (fault == EAI_SYSTEM ? std::strerror(errno) : gai_strerror(fault));
}

const sockaddr* raw(const socket_address& address) {
  return reinterpret_cast<const sockaddr*>(&address.bytes);
}

int open_socket(const socket_address& address) {
  return ::socket(address.bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

void set_option(int socket, int level, int option, int value) {
  // An option the system refuses costs speed, not correctness.
  static_cast<void>(::setsockopt(socket, level, option, &value, sizeof(value)));
}

std::uint16_t bound_port(int socket) {
  socket_address mine;
  mine.size = sizeof(mine.bytes);
  if (::getsockname(socket, reinterpret_cast<sockaddr*>(&mine.bytes), &mine.size) != 0)
    return 0;
  return mine.bytes.ss_family == AF_INET6 ? ntohs(reinterpret_cast<const sockaddr_in6&>(mine.bytes).sin6_port)
                                          : ntohs(reinterpret_cast<const sockaddr_in&>(mine.bytes).sin_port);
}

/// A listening socket on one address; -1 and errno if it cannot be. `is_alone`: an IPv6 address may stand for IPv4,
/// too.
int listen_at(const socket_address& address, bool is_alone) {
  const int socket = open_socket(address);
  if (socket < 0)
    return -1;
  set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
  if (!is_alone && address.bytes.ss_family == AF_INET6)
    set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 1);
  if (::bind(socket, raw(address), address.size) == 0 && ::listen(socket, SOMAXCONN) == 0)
    return socket;
  const int fault = errno;
  ::close(socket);
  errno = fault;
  return -1;
}

void set_port(socket_address& address, std::uint16_t port) {
  if (address.bytes.ss_family == AF_INET6)
    reinterpret_cast<sockaddr_in6&>(address.bytes).sin6_port = htons(port);
  else
    reinterpret_cast<sockaddr_in&>(address.bytes).sin_port = htons(port);
}

/// A hosts file may give a name the same address in several lines.
std::vector<socket_address> without_doubles(const std::vector<socket_address>& addresses) {
  std::vector<socket_address> once;
  for (const auto& each : addresses)
    if (std::none_of(once.begin(), once.end(), [&](const auto& known) { return to_string(known) == to_string(each); }))
      once.push_back(each);
  return once;
}

/// What a machine without IPv6, or with a hosts file made for another, says of an address.
bool is_not_here(int fault) {
  return fault == EADDRNOTAVAIL || fault == EAFNOSUPPORT;
}

/// Why not all addresses that this machine has could be listened on.
struct listen_fault {
  int number = 0;
  socket_address where;
};

std::expected<listening_sockets, listen_fault> listen_at_all(std::vector<socket_address> addresses) {
  listening_sockets open;
  listen_fault fault;
  for (auto& address : addresses) {
    if (open.port != 0)
      set_port(address, open.port);
    const int socket = listen_at(address, addresses.size() == 1);
    if (socket >= 0) {
      open.sockets.push_back(socket);
      open.port = bound_port(socket);
      continue;
    }
    fault = {errno, address};
    if (is_not_here(fault.number))
      continue;
    std::for_each(open.sockets.begin(), open.sockets.end(), ::close);
    return std::unexpected{fault};
  }
  if (open.sockets.empty())
    return std::unexpected{fault};
  return open;
}

} // namespace

std::string to_string(const socket_address& address) {
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (getnameinfo(raw(address), address.size, host, sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV)
      != 0)
    return "unknown";
  return address.bytes.ss_family == AF_INET6 ? '[' + std::string{host} + "]:" + port : std::string{host} + ':' + port;
}

std::vector<socket_address> numeric_addresses(const endpoint& where) {
  int fault = 0;
  return to_addresses(find_addresses(where, AI_NUMERICHOST, fault));
}

std::expected<std::vector<socket_address>, std::string> resolve_addresses(const endpoint& where) {
  int fault = 0;
  auto addresses = to_addresses(find_addresses(where, 0, fault));
  if (addresses.empty())
    return std::unexpected{lookup_words(where, fault)};
  return addresses;
}

std::expected<int, std::string> begin_connect(const socket_address& address, const link_options& options) {
  const int socket = open_socket(address);
  if (socket < 0)
    return std::unexpected{std::string{"no socket: "} + std::strerror(errno)};
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, static_cast<int>(options.kernel_unsent_bytes));
  bound_unacknowledged(socket, options);
  if (::connect(socket, raw(address), address.size) == 0 || errno == EINPROGRESS)
    return socket;
  const int fault = errno;
  ::close(socket);
  return std::unexpected{"cannot connect to " + to_string(address) + ": " + std::strerror(fault)};
}

std::expected<listening_sockets, std::string> listen_on(const endpoint& where) {
  // A port that is free on one address may be taken on the next.
  constexpr int most_free_ports_tried = 20;
  int unresolved = 0;
  auto addresses = without_doubles(to_addresses(find_addresses(where, AI_PASSIVE, unresolved)));
  if (addresses.empty())
    return std::unexpected{lookup_words(where, unresolved)};
  // [::] means both families. IPv4 gets its own socket, which also opens on a kernel without IPv6.
  if (where.host == "::")
    for (const auto& each : numeric_addresses({"0.0.0.0", where.port}))
      addresses.push_back(each);
  auto opened = listen_at_all(addresses);
  for (int tried = 1; where.port == 0 && tried < most_free_ports_tried; ++tried)
    if (!opened && opened.error().number == EADDRINUSE)
      opened = listen_at_all(addresses);
  if (opened)
    return *std::move(opened);
  const auto& fault = opened.error();
  const auto asked = to_string(where);
  const auto bound = to_string(fault.where);
  return std::unexpected{"cannot listen on " + asked + (asked == bound ? "" : " (" + bound + ")") + ": " + std::strerror(fault.number)};
}

void bound_unacknowledged(int socket, const link_options& options) {
  const auto most = std::chrono::duration_cast<std::chrono::milliseconds>(3 * options.dead_after);
  set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(most.count()));
}

void notice_vanished(int socket, duration within) {
  constexpr int rto_max_ms = 44; // TCP_RTO_MAX_MS, since Linux 6.15.
  constexpr int longest_idle = 32'767;
  const auto seconds = static_cast<int>(std::chrono::duration_cast<std::chrono::seconds>(within).count());
  const int probes = 2;
  const int between = std::max({1, seconds / 4, (seconds - longest_idle + 1) / probes});
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, std::clamp(seconds - probes * between, 1, longest_idle));
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, between);
  set_option(socket, IPPROTO_TCP, TCP_KEEPCNT, probes);
  set_option(socket, IPPROTO_TCP, rto_max_ms, std::clamp(seconds * 1000 / probes, 1000, 120'000));
}

endpoint other_end_of(int socket) {
  socket_address other;
  other.size = sizeof(other.bytes);
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (::getpeername(socket, reinterpret_cast<sockaddr*>(&other.bytes), &other.size) != 0
      || getnameinfo(raw(other), other.size, host, sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV)
          != 0)
    return {};
  return {host, static_cast<std::uint16_t>(std::stoi(port))};
}

} // namespace troupe
