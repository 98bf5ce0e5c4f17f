// A wall clock that steps back delays no spare thread.
#include "actors/loop/stand_in.hpp"
#include "tests/support/patience.hpp"

#include <doctest/doctest.h>

#include <dlfcn.h>

#include <atomic>
#include <ctime>
#include <thread>

namespace troupe::wall_clock_test {

namespace {

/// The wall clock reads so much later than the kernel's. To a timed wait, it has stepped back since that reading.
std::atomic<std::time_t> seconds_ahead = 0;

} // namespace

TEST_CASE("A spare thread takes the loop although the wall clock steps back by an hour") {
  seconds_ahead = 3'600;
  std::atomic<bool> has_taken_turn = false;
  stand_in spare{[&] { has_taken_turn = true; }, [] {}};
  CHECK(spare.begin());
  const auto until = std::chrono::steady_clock::now() + testing::longest_wait;
  while (!has_taken_turn && std::chrono::steady_clock::now() < until)
    std::this_thread::yield();
  spare.end();
  seconds_ahead = 0;
  CHECK(has_taken_turn);
}

} // namespace troupe::wall_clock_test

// This takes the place of the C library's function in the whole test program.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const auto real = reinterpret_cast<decltype(&clock_gettime)>(::dlsym(RTLD_NEXT, "clock_gettime"));
  const int result = real(clock, time);
  if (result == 0 && clock == CLOCK_REALTIME)
    time->tv_sec += troupe::wall_clock_test::seconds_ahead;
  return result;
}
