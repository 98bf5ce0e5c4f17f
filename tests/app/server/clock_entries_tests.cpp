// When a leader writes entries that only move the log's time on.
#include "app/server/clock_entries.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <limits>

namespace troupe::resp {

namespace {

constexpr std::int64_t now = 1'700'000'000'000;

TEST_CASE("an entry is wanted as soon as a deadline is past") {
  clock_entries clock;
  CHECK(clock.time_left(now).count() < 0);
  clock.set_due(now + 5);
  CHECK(clock.time_left(now) == std::chrono::milliseconds{6});
  CHECK_FALSE(clock.is_due(now + 5));
  CHECK(clock.time_left(now + 6) == std::chrono::milliseconds{0});
  CHECK(clock.is_due(now + 6));
}

TEST_CASE("a deadline that is farther away than an alarm can be is looked at again and again") {
  clock_entries clock;
  for (const auto due : {now + 10'000'000'000'000, std::numeric_limits<std::int64_t>::max()}) {
    clock.set_due(due);
    const auto left = clock.time_left(now);
    CHECK(left > std::chrono::minutes{1});
    CHECK(left < std::chrono::hours{24});
  }
}

} // namespace

} // namespace troupe::resp
