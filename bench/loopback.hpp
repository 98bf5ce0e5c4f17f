// Blocking sockets on 127.0.0.1 for programs that link nothing of Troupe. A failure ends the program.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string_view>

namespace loopback {

inline void require(bool holds, const char* otherwise) {
  if (holds)
    return;
  std::fprintf(stderr, "%s\n", otherwise);
  std::_Exit(1);
}

inline sockaddr_in address_of(int port) {
  return {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
}

/// Accepted sockets inherit its options.
inline int new_socket() {
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0), yes = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  return fd;
}

inline int listen_at(int port) {
  const int fd = new_socket();
  const auto address = address_of(port);
  require(::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 && ::listen(fd, 512) == 0,
          "cannot listen");
  return fd;
}

/// Gives the other side ten seconds to start.
inline int connect_to(int port) {
  const auto address = address_of(port);
  for (int attempt = 0;; ++attempt) {
    const int fd = new_socket();
    if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
      return fd;
    require(attempt < 500, "cannot connect");
    ::close(fd);
    ::usleep(20'000);
  }
}

inline void write_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto count = ::write(fd, bytes.data(), bytes.size());
    require(count > 0, "cannot write");
    bytes.remove_prefix(count);
  }
}

/// Valid until the next call; empty if the other side has closed.
inline std::string_view read_some(int fd) {
  static std::array<char, 1 << 20> room;
  const auto count = ::read(fd, room.data(), room.size());
  return {room.data(), count > 0 ? static_cast<std::size_t>(count) : 0};
}

class poller {
public:
  int watch(int fd) {
    epoll_event event{EPOLLIN, {.fd = fd}};
    require(::epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0, "cannot watch a socket");
    return fd;
  }

  std::span<epoll_event> readable(int milliseconds = -1) {
    const int count = ::epoll_wait(epoll_, events_.data(), events_.size(), milliseconds);
    return std::span{events_}.first(count > 0 ? count : 0);
  }

private:
  int epoll_ = ::epoll_create1(0);
  std::array<epoll_event, 128> events_{};
};

} // namespace loopback
