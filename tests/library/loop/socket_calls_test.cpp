// Batches of receives and sends, with a kernel that allows io_uring and with one that forbids it.
#include "actors/loop/socket_calls.hpp"
#include "tests/library/loop/forbidden_calls.hpp"

#include <doctest/doctest.h>

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string>
#include <thread>

using namespace troupe;

namespace {

/// One batch meets a sound socket, one that fills up, and one whose other end is gone.
void check_each_outcome(socket_calls& calls) {
  std::array<std::array<int, 2>, 3> pairs{};
  for (auto& each : pairs)
    CHECK(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, each.data()) == 0);
  const auto [sound, filled, gone] = pairs;
  ::close(gone[1]);

  std::string word = "ab";
  std::string much(std::size_t{32} << 20, 'x');
  std::array<socket_call, 3> sends{{{sound[0], word}, {filled[0], much}, {gone[0], word}}};
  calls.send(sends);
  CHECK(sends[0].result == 2);
  CHECK(sends[1].result > 0);
  CHECK(sends[1].result < std::ssize(much));
  CHECK(sends[2].result == -EPIPE);
  calls.send(sends);
  CHECK(sends[1].result == -EAGAIN);

  std::string room = "......";
  std::array<socket_call, 3> receives{{{sound[1], room}, {filled[0], much}, {gone[0], word}}};
  calls.receive(receives);
  CHECK(receives[0].result == 4);
  CHECK(room == "abab..");
  CHECK(receives[1].result == -EAGAIN);
  CHECK(receives[2].result == 0);
  for (const int each : {sound[0], sound[1], filled[0], filled[1], gone[0]})
    ::close(each);
}

} // namespace

TEST_CASE("With io_uring a batch needs neither send nor recv, on whichever thread") {
  socket_calls calls{io_interface::io_uring};
  if (calls.interface() != io_interface::io_uring) {
    MESSAGE("skipped: this test needs a kernel that allows io_uring");
    return;
  }
  std::thread{[&] {
    CHECK(forbid_call(SYS_sendto));
    CHECK(forbid_call(SYS_recvfrom));
    check_each_outcome(calls);
  }}.join();
  check_each_outcome(calls);
  CHECK(calls.interface() == io_interface::io_uring);
}

TEST_CASE("Where the kernel forbids making a ring or submitting to it, each call is made once all the same") {
  for (const unsigned forbidden : {SYS_io_uring_setup, SYS_io_uring_enter})
    std::thread{[forbidden] {
      if (!forbid_call(forbidden)) {
        MESSAGE("skipped: this test needs seccomp");
        return;
      }
      socket_calls calls{io_interface::io_uring};
      check_each_outcome(calls);
      CHECK(calls.interface() == io_interface::epoll);
    }}.join();
}
