#include "actors/loop/stand_in.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <thread>
#include <utility>

using namespace troupe;
using namespace std::chrono_literals;

TEST_CASE("While work takes long the other thread takes turns, and never both do") {
  // Plain, and touched by both: that they take turns one after the other is what is tested.
  int turns = 0;
  bool is_in_turn = false;
  std::atomic<int> turns_of_other{0};
  const auto take_turn = [&] {
    CHECK_FALSE(std::exchange(is_in_turn, true));
    ++turns;
    turns_of_other.fetch_add(1);
    is_in_turn = false;
  };
  stand_in other{take_turn, [] {}};
  int mine = 0;
  for (int round = 0; round < 20; ++round) {
    REQUIRE(other.begin());
    if (round % 2 == 0) // Long: it ends when the other one has begun.
      for (const int before = turns_of_other; turns_of_other < before + 3;)
        std::this_thread::yield();
    other.end();
    CHECK_FALSE(is_in_turn);
    ++turns;
    ++mine;
  }
  CHECK(turns == mine + turns_of_other);
  CHECK(turns_of_other >= 30);
}

TEST_CASE("Short work is left alone, however much of it there is") {
  std::atomic<int> taken{0};
  stand_in other{[&] { ++taken; }, [] {}};
  long done = 0;
  const auto until = std::chrono::steady_clock::now() + 50ms;
  for (; done < 1000 || std::chrono::steady_clock::now() < until; ++done) {
    REQUIRE(other.begin());
    other.end();
  }
  MESSAGE(done << " pieces of work, and " << taken << " turns were taken"); // Some, if this thread was kept waiting.
}

TEST_CASE("Work that is done does not wait for work that began later") {
  std::atomic<bool> has_later_begun{false};
  std::atomic<bool> may_later_end{false};
  int later_steps = 0; // Plain: only the holder touches it.
  stand_in* loop = nullptr;
  const auto take_turn = [&] {
    if (later_steps > 0)
      return std::this_thread::yield();
    ++later_steps;
    CHECK(loop->begin());
    has_later_begun = true;
    for (const auto until = std::chrono::steady_clock::now() + 20s;
         !may_later_end && std::chrono::steady_clock::now() < until;)
      std::this_thread::sleep_for(1ms);
    loop->end();
    ++later_steps;
  };
  stand_in others{take_turn, [] {}};
  loop = &others;
  REQUIRE(others.begin());
  while (!has_later_begun)
    std::this_thread::yield();
  others.end();
  CHECK(later_steps == 1);
  may_later_end = true;
  while (later_steps < 2)
    others.give_way();
}
