/// \file
/// Ports that belong to one test, so that tests can run side by side.
///
/// A process locks byte N of a shared file to reserve port N until it ends. So no other test takes the port while its
/// node is down. The ports lie below those that Linux gives to outgoing connections, and those that `troupe demo` picks.
#pragma once

#include <doctest/doctest.h>

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace troupe::testing {

/// Whether nobody listens on this port of loopback now.
inline bool is_free_port(std::uint16_t port) {
  const auto probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int on = 1;
  ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const auto is_bound = ::bind(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(probe);
  return is_bound;
}

/// The file of the locks. It is opened before any test counts open files. Ports are shared whatever TMPDIR is.
inline const int port_locks = ::open(("/tmp/troupe-test-ports-" + std::to_string(::getuid())).c_str(),
                                     O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

/// Locks the byte of `port`. `command` is F_SETLK, or F_SETLKW to wait for it.
inline bool lock_port(std::uint16_t port, int command = F_SETLK) {
  REQUIRE_MESSAGE(port_locks >= 0, "cannot open /tmp/troupe-test-ports-", ::getuid());
  struct flock byte {};
  byte.l_type = F_WRLCK;
  byte.l_start = port;
  byte.l_len = 1;
  return ::fcntl(port_locks, command, &byte) == 0;
}

/// Reserves a port at each of the ascending `offsets` from a first one, and returns that.
inline std::uint16_t reserve_ports(const std::vector<int>& offsets) {
  static std::set<int> own; // A process's locks do not exclude each other.
  std::random_device seed;
  std::uniform_int_distribution<int> any{7'300, 9'800};
  for (int attempt = 0;; ++attempt) {
    REQUIRE_MESSAGE(attempt < 10'000, "no port is free");
    const auto first = any(seed);
    const auto is_available = [&](int offset) {
      const auto port = static_cast<std::uint16_t>(first + offset);
      return !own.contains(port) && lock_port(port) && is_free_port(port);
    };
    if (!std::all_of(offsets.begin(), offsets.end(), is_available))
      continue;
    for (const auto offset : offsets)
      own.insert(first + offset);
    return static_cast<std::uint16_t>(first);
  }
}

inline std::uint16_t free_port() {
  return reserve_ports({0});
}

inline std::vector<std::uint16_t> free_ports(std::size_t count) {
  std::vector<std::uint16_t> ports(count);
  std::generate(ports.begin(), ports.end(), free_port);
  return ports;
}

/// Reserves the client and peer ports of a `demo_cluster`, and returns its first client port.
inline std::uint16_t cluster_ports(std::uint64_t peers) {
  std::vector<int> offsets;
  for (const int first : {0, 100})
    for (int i = 0; i < static_cast<int>(peers); ++i)
      offsets.push_back(first + i);
  return reserve_ports(offsets);
}

/// Waits until no other test lets `troupe demo` pick ports.
inline void reserve_demo_ports() {
  REQUIRE(lock_port(0, F_SETLKW));
}

} // namespace troupe::testing
