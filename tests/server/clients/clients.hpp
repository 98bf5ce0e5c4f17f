/// \file
/// Three node processes, and the programs and sockets that clients come with.
#pragma once

#include "tests/server/process/real_cluster.hpp"

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// A `real_cluster` that is started, with a leader and its highest feature level.
struct served_cluster : real_cluster {
  explicit served_cluster(std::vector<std::string> flags = {}, std::uint64_t peers = 3)
      : real_cluster{peers, std::move(flags)} {
    start_all();
    await_level();
    const auto found = leader_status();
    leader = found.id;
    term = found.term;
    follower = peer_id{leader.value() % peers + 1};
  }

  /// The first leader still leads, in its first term.
  void check_same_leader() {
    const auto now = leader_status();
    CHECK_EQ(now.id.value(), leader.value());
    CHECK_EQ(now.term.value(), term.value());
  }

  [[nodiscard]] std::uint16_t port(peer_id id) { return cluster.at(id).client.port; }

  peer_id leader;
  peer_id follower;
  term_number term;
};

/// What a shell command printed, stdout and stderr together, and how it ended.
struct printed {
  std::string text;
  int code = -1;
};

[[nodiscard]] inline printed shell(const served_cluster& in, const std::string& line,
                                   duration timeout = std::chrono::seconds{120}) {
  auto why = std::string{};
  auto process = child_process::start("/bin/sh", {"-c", "exec 2>&1; " + line}, in.scratch / "shell.log", {}, why);
  REQUIRE_MESSAGE(process, why);
  auto result = printed{process->read_rest(timeout), -1};
  if (const auto end = process->wait(std::chrono::seconds{5}))
    result.code = end->signal == 0 ? end->code : -end->signal;
  return result;
}

/// A socket that says and hears bytes, well-formed or not.
class raw_connection {
public:
  explicit raw_connection(std::uint16_t port) : socket_{::socket(AF_INET, SOCK_STREAM, 0)} {
    auto address = sockaddr_in{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    REQUIRE_EQ(::connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  }
  ~raw_connection() {
    if (socket_ >= 0)
      ::close(socket_);
  }
  raw_connection(const raw_connection&) = delete;
  raw_connection& operator=(const raw_connection&) = delete;

  /// Says bytes, as many as are taken within `patience`; returns how many were.
  std::size_t say(std::string_view bytes, int patience_milliseconds = 60000) {
    std::size_t said = 0;
    while (said < bytes.size()) {
      auto ready = pollfd{socket_, POLLOUT, 0};
      if (::poll(&ready, 1, patience_milliseconds) != 1)
        break;
      const auto n = ::send(socket_, bytes.data() + said, bytes.size() - said, MSG_NOSIGNAL | MSG_DONTWAIT);
      if (n <= 0)
        break;
      said += static_cast<std::size_t>(n);
    }
    return said;
  }

  /// Hears `bytes` bytes, or fewer if the stream ends or nothing comes for a minute.
  std::string hear(std::size_t bytes) {
    auto heard = std::string{};
    char piece[65536];
    while (heard.size() < bytes && !ended) {
      auto ready = pollfd{socket_, POLLIN, 0};
      if (::poll(&ready, 1, 60000) != 1)
        break;
      const auto n = ::recv(socket_, piece, std::min(sizeof piece, bytes - heard.size()), 0);
      ended = n <= 0;
      was_reset = n < 0;
      if (n > 0)
        heard.append(piece, static_cast<std::size_t>(n));
    }
    return heard;
  }

  /// Whether `hear` would find bytes, or the end of the stream, at once.
  [[nodiscard]] bool has_news() const {
    auto ready = pollfd{socket_, POLLIN, 0};
    return ::poll(&ready, 1, 0) == 1;
  }

  /// Gives the socket to the caller. It sends small writes at once from now on.
  [[nodiscard]] int release() {
    const int yes = 1;
    ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    return std::exchange(socket_, -1);
  }

  /// Says no more, and goes on listening.
  void end_input() { ::shutdown(socket_, SHUT_WR); }

  /// Ends as a client does that crashes: with a reset, whatever is unread.
  void vanish() {
    const linger at_once{1, 0};
    ::setsockopt(socket_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    ::close(std::exchange(socket_, -1));
  }

  /// Hears everything until the stream ends.
  std::string hear_all() { return hear(std::string::npos); }

  bool ended = false;
  bool was_reset = false;

private:
  int socket_;
};

} // namespace troupe
