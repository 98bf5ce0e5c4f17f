/// \file
/// An example program that reads lines and prints lines.
#pragma once

#include "tests/support/patience.hpp"

#include <doctest/doctest.h>

#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <optional>
#include <string>
#include <vector>

namespace troupe::examples {

/// Its destructor is a `kill -9`. Its stderr is the test's.
class example_process {
public:
  /// `command` is as for env(1): variables, a program, and its arguments.
  explicit example_process(std::vector<std::string> command) {
    std::string env = "env";
    std::vector<char*> words{env.data()};
    for (auto& each : command)
      words.push_back(each.data());
    words.push_back(nullptr);
    int ends[2];
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    id_ = ::fork();
    REQUIRE(id_ >= 0);
    if (id_ == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      ::dup2(ends[1], STDIN_FILENO);
      ::dup2(ends[1], STDOUT_FILENO);
      ::execvp(words.front(), words.data());
      ::_exit(127);
    }
    ::close(ends[1]);
    socket_ = ends[0];
  }

  example_process(const example_process&) = delete;
  example_process& operator=(const example_process&) = delete;

  ~example_process() {
    ::kill(id_, SIGKILL);
    ::waitpid(id_, nullptr, 0);
    ::close(socket_);
  }

  void send(const std::string& line) const {
    const auto bytes = line + '\n';
    REQUIRE(::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(bytes.size()));
  }

  /// Returns nothing if no line begins in time.
  [[nodiscard]] std::optional<std::string> read_line(std::chrono::milliseconds timeout) const {
    pollfd readable{socket_, POLLIN, 0};
    if (::poll(&readable, 1, static_cast<int>(timeout.count())) != 1)
      return std::nullopt;
    std::string line;
    for (char next = 0; next != '\n'; line += next)
      if (::read(socket_, &next, 1) != 1)
        FAIL("the program has ended");
    line.pop_back();
    return line;
  }

  [[nodiscard]] std::string ask(const std::string& line) const {
    send(line);
    const auto reply = read_line(testing::longest_wait);
    REQUIRE_MESSAGE(reply.has_value(), "no reply to: ", line);
    return *reply;
  }

private:
  pid_t id_ = -1;
  int socket_ = -1;
};

} // namespace troupe::examples
