// What `troupe bench` counts: latencies, due times, slices of a run, errors.
#include "app/cli/bench/due_times.hpp"
#include "app/cli/bench/latency_histogram.hpp"
#include "app/cli/bench/measurement.hpp"
#include "app/cli/bench/waiting_requests.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

using namespace troupe;
using namespace troupe::bench;
using namespace std::chrono_literals;

TEST_CASE("A histogram tells every percentile of latencies from 1 ns to a century at most 1 % too long") {
  dice chance{7};
  latency_histogram histogram;
  std::vector<std::int64_t> all;
  for (int i = 0; i < 20'000; ++i) {
    all.push_back(static_cast<std::int64_t>(chance.roll() >> (2 + chance.below(62))));
    histogram.add(duration{all.back()});
  }
  std::sort(all.begin(), all.end());
  CHECK(histogram.count() == all.size());
  CHECK(histogram.longest().count() == all.back());
  for (const std::uint64_t of_a_million : {0, 1, 10'000, 500'000, 900'000, 990'000, 999'000, 999'999, 1'000'000}) {
    CAPTURE(of_a_million);
    const auto rank = std::max<std::uint64_t>(1, (all.size() * of_a_million + 999'999) / 1'000'000);
    const auto exact = all[rank - 1];
    const auto told = histogram.at(of_a_million).count();
    CHECK(told >= exact);
    CHECK(static_cast<double>(told - exact) <= 0.01 * static_cast<double>(exact));
  }
}

TEST_CASE("A histogram is empty at first, adds up with another, and counts many alike at once") {
  latency_histogram one;
  CHECK(one.at(500'000) == 0ns);
  CHECK(one.mean() == 0ns);
  one.add(100ns, 3);
  one.add(-5ns); // Clocks of a request and its answer may be read in any order.
  latency_histogram other;
  other.add(1ms);
  one.add(other);
  CHECK(one.count() == 5);
  CHECK(one.at(200'000) == 0ns);
  CHECK(one.at(800'000) == 100ns);
  CHECK(one.longest() == 1ms);
  CHECK(one.mean() == duration{(300 + 1'000'000) / 5});
  one.clear();
  CHECK(one.count() == 0);
  CHECK(sizeof one < 64 * 1024);
}

TEST_CASE("Requests of a rate are due at even times, which no rounding moves, and are counted alike") {
  const instant begin{5s};
  for (const std::uint64_t rate : {1ull, 3ull, 999ull, 10'000'000ull}) {
    const due_times due{begin, rate};
    CAPTURE(rate);
    CHECK(due.of(0) == begin);
    CHECK(due.of(rate) == begin + 1s);
    CHECK(due.of(86'400 * rate) == begin + 24h);
    for (std::uint64_t number = 0; number < 2000; ++number) {
      const auto at = due.of(number);
      REQUIRE(due.within(at - begin) <= number);           // It is not within the time before it,
      REQUIRE(due.within(at - begin + 1ns) == number + 1); // and in every longer one.
    }
    CHECK(due.within(24h) == 86'400 * rate);
  }
}

TEST_CASE("Requests without an answer are taken back in the order in which they were asked") {
  waiting_requests waiting{3};
  std::int64_t asked = 0;
  std::int64_t answered = 0;
  for (int round = 0; round < 10; ++round) {
    while (!waiting.is_full())
      waiting.add(instant{duration{asked++}});
    for (int i = 0; i <= round % 3; ++i)
      CHECK(waiting.take() == instant{duration{answered++}});
    CHECK(waiting.count() == static_cast<std::size_t>(asked - answered));
  }
}

TEST_CASE("A run is counted in slices, also those without an answer, and what came last counts in all") {
  const instant begin{100s};
  measurement run{begin, 1s};
  CHECK(run.slice_length() == 100ms);
  run.add_answers(begin + 10ms, 1ms, 5);
  run.add_answers(begin + 99ms, 3ms);
  run.add_answers(begin + 310ms, 2ms); // A pause of two slices.
  CHECK(run.answered() == 7);
  REQUIRE(run.slices().size() == 3);
  CHECK(run.slices()[0].answered == 6);
  CHECK(run.slices()[0].end == 100ms);
  CHECK(run.slices()[0].median >= 1ms);
  CHECK(run.slices()[0].median < 1010us);
  CHECK(run.slices()[0].p99 == 3ms);
  CHECK(run.slices()[1].answered == 0);
  CHECK(run.slices()[2].answered == 0);
  run.finish(begin + 350ms);
  CHECK(run.slices().size() == 3); // The last one was not whole.
  CHECK(run.latencies().count() == 7);
  CHECK(run.lasted() == 350ms);
  CHECK(run.per_second() == doctest::Approx(20));
}

TEST_CASE("A run shorter than a slice is one, and answers that come late make it longer") {
  const instant begin{100s};
  measurement run{begin, 50ms};
  run.add_answers(begin + 60ms, 60ms);
  run.finish(begin + 50ms);
  CHECK(run.lasted() == 60ms);
  REQUIRE(run.slices().size() == 1);
  CHECK(run.slices()[0].answered == 1);
}

TEST_CASE("A day has no more slices than an hour") {
  for (const duration planned : {duration{1s}, duration{10s}, duration{1h}, duration{24h}}) {
    const auto slices = planned / measurement{instant{}, planned}.slice_length();
    CHECK(slices >= 10);
    CHECK(slices <= 120);
  }
}

TEST_CASE(
    "Errors are counted by their words, the most frequent first, and a server cannot make up any number of them") {
  error_counts errors;
  errors.add("nothing", 0);
  CHECK(errors.sorted().empty());
  errors.add("ERR one", 1);
  errors.add("ERR two", 2);
  for (int i = 0; i < 1000; ++i)
    errors.add("ERR number " + std::to_string(i), 1);
  errors.add("ERR one", 9);
  CHECK(errors.total() == 1012);
  const auto all = errors.sorted();
  CHECK(all.size() <= 17);
  CHECK(all[0].first == "other errors");
  CHECK(all[1] == std::pair<std::string, std::uint64_t>{"ERR one", 10});
  CHECK(all[2] == std::pair<std::string, std::uint64_t>{"ERR two", 2});
}

TEST_CASE("Errors that users meet come with what to do") {
  for (const std::string error : {
           "NOAUTH Authentication required.",
           "WRONGPASS invalid username-password pair or user is disabled.",
           "ERR Protocol error: invalid bulk length",
           "WRONGTYPE Operation against a key holding the wrong kind of value",
           "READONLY You can't write against a read only replica.",
           "MOVED 3999 127.0.0.1:6381",
           "ERR max number of clients reached",
           "OOM command not allowed when used memory > 'maxmemory'.",
           "BUSY the node is at its bound",
           "CLUSTERDOWN no leader",
       })
    CHECK_MESSAGE(with_remedy(error).find("; ") != std::string::npos, error);
  CHECK(with_remedy("ERR something new") == "ERR something new");
}
