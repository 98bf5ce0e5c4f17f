/// \file
/// Waits for many sockets and for a point in time, with epoll.
#pragma once

#include "troupe/types.hpp"

#include <sys/epoll.h>

#include <array>
#include <cstdint>
#include <span>

namespace troupe::bench {

class poller {
public:
  poller();
  ~poller();
  poller(const poller&) = delete;
  poller& operator=(const poller&) = delete;

  /// Watches a socket until it is closed. `name` comes back with its events.
  void watch(int socket, std::uint32_t name) { control(EPOLL_CTL_ADD, socket, name, true); }
  /// Whether to tell when it takes bytes: at first, yes. It always tells when there is something to read.
  void watch_output(int socket, std::uint32_t name, bool wanted) { control(EPOLL_CTL_MOD, socket, name, wanted); }

  struct event {
    std::uint32_t name = 0;
    bool has_input = false; ///< Or the connection has ended.
    bool takes_output = false;
  };

  /// Waits until something happens, or until then: to the microsecond if `exactly`, else a millisecond late at most.
  /// The events are good until the next call.
  [[nodiscard]] std::span<const event> wait(instant now, instant until, bool exactly);

private:
  void control(int what, int socket, std::uint32_t name, bool output) const;

  int epoll_;
  int timer_;
  std::array<epoll_event, 256> found_{};
  std::array<event, 256> events_{};
};

} // namespace troupe::bench
