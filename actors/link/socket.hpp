/// \file
/// The few system calls a link makes itself. No CAF; nothing here waits, but for `resolve` and `listen_on` with a name.
#pragma once

#include "actors/link/endpoint.hpp"
#include "actors/link/options.hpp"

#include <sys/socket.h>

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

namespace troupe {

/// An address a socket can connect to, IPv4 or IPv6.
struct socket_address {
  sockaddr_storage bytes{};
  socklen_t size = 0;
};

/// A numeric address with its port, for logs.
[[nodiscard]] std::string to_string(const socket_address& address);

/// The addresses of a numeric host, without asking anybody; empty for a name.
[[nodiscard]] std::vector<socket_address> numeric_addresses(const endpoint& where);

/// All addresses of a host, in the order the system prefers, or why there are none. Waits for the name service.
[[nodiscard]] std::expected<std::vector<socket_address>, std::string> resolve_addresses(const endpoint& where);

/// A socket whose connection is under way, or why there is none.
[[nodiscard]] std::expected<int, std::string> begin_connect(const socket_address& address, const link_options& options);

/// Sockets that listen on one port, each on an address of its own.
struct listening_sockets {
  std::vector<int> sockets;
  std::uint16_t port = 0; ///< The one bound, if any free one was asked for.
};

/// Listens on every address of `where` that this machine has: `localhost` is 127.0.0.1 and ::1 on most. Says why not if
/// it has none of them, or if the port is taken on one: whoever connects by the name must not meet another program.
[[nodiscard]] std::expected<listening_sockets, std::string> listen_on(const endpoint& where);

/// The kernel gives up on bytes that stay unacknowledged for three times `dead_after`.
void bound_unacknowledged(int socket, const link_options& options);

/// Makes the kernel close an idle connection whose other end is silent for about `within` (at least 3 s).
/// With pending output the caller must watch the connection: TCP_USER_TIMEOUT would also end a slow reader.
/// A full receive window is probed twice in that time, or before Linux 6.15 at least every two minutes.
void notice_vanished(int socket, duration within);

/// Who is connected with a socket: a numeric address. Empty if that is not known any more.
[[nodiscard]] endpoint other_end_of(int socket);

} // namespace troupe
