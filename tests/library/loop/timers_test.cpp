#include "actors/loop/timers.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

std::string due_at(timers<char>& all, instant now) {
  std::string taken;
  all.take_due(now, [&](char each) { taken += each; });
  return taken;
}

} // namespace

TEST_CASE("What is due comes in the order of its times, and of equal ones in the order it was added") {
  const instant begin{1000s};
  timers<char> all;
  CHECK_FALSE(all.next());
  all.add(begin + 2s, 'c');
  all.add(begin + 1s, 'a');
  all.add(begin + 1s, 'b');
  all.add(begin + 3s, 'd');
  CHECK(all.next() == begin + 1s);
  CHECK(due_at(all, begin) == "");
  CHECK(due_at(all, begin + 2s) == "abc");
  CHECK(all.next() == begin + 3s);
}

TEST_CASE("What is added while others come due waits for the next time") {
  const instant begin{1000s};
  timers<char> all;
  all.add(begin, 'a');
  std::string taken;
  all.take_due(begin + 5s, [&](char each) {
    taken += each;
    all.add(begin, 'b');
  });
  CHECK(taken == "a");
  CHECK(due_at(all, begin + 5s) == "b");
}

TEST_CASE("What has slack wakes nobody before that is used up, and comes with whatever is due sooner") {
  const instant begin{1000s};
  timers<char> all;
  all.add(begin + 1s, 'a', 5s);
  all.add(begin + 2s, 'b', 2s);
  all.add(begin + 5s, 'd', 9s);
  CHECK(all.next() == begin + 4s);
  all.add(begin + 3s, 'c');
  CHECK(all.next() == begin + 3s);
  CHECK(due_at(all, begin) == "");
  CHECK(due_at(all, begin + 3s) == "abc");
  CHECK(all.next() == begin + 14s);
}
