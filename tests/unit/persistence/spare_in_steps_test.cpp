// A large spare is zeroed in many short chores, and is used only when it is whole.
#include "tests/unit/persistence/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cerrno>

namespace troupe::test::spare_in_steps_test {

namespace {

constexpr std::size_t segment_bytes = (std::size_t{2} << 20) + 4096;
constexpr std::size_t step_bytes = file::write_back_bytes;
constexpr auto spare = "d/log/spare";

/// A log that has its reserve, and whose next chore begins a spare.
struct growing_log {
  explicit growing_log(bool has_retired) {
    log.submit({voting(g0, 1)}, [] {});
    run_chores(log);
    for (int i = 0; i < (has_retired ? 24 : 6); ++i)
      append(100'000);
    if (has_retired)
      submit(log, {beginning(g0, 1, last - 1)});
  }
  void append(std::size_t bytes) { submit(log, {appending(g0, {batch(1, ++last, {std::string(bytes, 'x')})})}); }

  /// How much the next chore writes.
  std::uint64_t step() {
    const auto work = log.next_chore();
    REQUIRE(work);
    const auto before = disk.count().written_bytes;
    (*work)();
    const auto written = disk.count().written_bytes - before;
    log.chore_done();
    return written;
  }
  [[nodiscard]] bool has_whole_spare() {
    return disk.exists(spare) && disk.contents(spare) == std::string(segment_bytes, '\0');
  }

  simulated_disk disk{1};
  log_storage log{
      disk, "d/log", {.segment_bytes = segment_bytes, .identity = owner, .large_sync_bytes = segment_bytes}};
  std::uint64_t last = 0;
};

bool has_leftovers(simulated_disk& disk) {
  return std::ranges::any_of(disk.list("d/log"), is_leftover);
}

} // namespace

TEST_CASE("A large spare is zeroed in short chores, and a crash at any call loses nothing") {
  for (const bool has_retired : {false, true}) {
    CAPTURE(has_retired);
    growing_log one{has_retired};
    const auto wanted = contents(one.log, 0);
    one.disk.on_call([&](const simulated_disk::call& each) -> std::optional<int> {
      if (!each.is_change)
        return std::nullopt;
      CAPTURE(each.change);
      const auto copy = one.disk.clone();
      copy->reseed(each.change);
      copy->crash();
      CHECK((!copy->exists(spare) || copy->contents(spare) == std::string(segment_bytes, '\0')));
      log_storage again{*copy, "d/log", small_segments(segment_bytes)};
      CHECK((contents(again, 0) == wanted));
      CHECK_FALSE(has_leftovers(*copy));
      return std::nullopt;
    });
    CHECK(one.step() < step_bytes);
    CHECK(one.disk.exists("d/log/" + retired_name(1)) == has_retired);
    while (!one.disk.exists(spare))
      CHECK(one.step() <= step_bytes);
    one.disk.on_call({});
    CHECK_FALSE(one.log.next_chore());
    one.disk.crash_losing_all();
    CHECK(one.has_whole_spare());
    CHECK_FALSE(has_leftovers(one.disk));
  }
}

TEST_CASE("A spare is ready in time, also if it gets one step for each large commit") {
  constexpr std::size_t commit_bytes = 130'000; // Up to a sixteenth of a segment.
  growing_log one{false};
  one.step();
  CHECK(one.step() == step_bytes);
  while (!one.disk.exists(spare)) {
    one.append(commit_bytes);
    REQUIRE_FALSE(one.disk.exists("d/log/" + segment_name(2)));
    CHECK(one.step() <= 3 * commit_bytes + step_bytes);
  }
  CHECK(one.has_whole_spare());
}

TEST_CASE("A log outruns its unfinished spare, retires segments meanwhile, and uses the spare later") {
  growing_log one{true};
  one.step();
  one.step();
  while (!one.disk.exists("d/log/" + segment_name(3)))
    one.append(100'000);
  submit(one.log, {beginning(g0, 1, one.last - 1)});
  one.step();
  CHECK_FALSE(one.disk.exists("d/log/" + segment_name(2)));
  CHECK_FALSE(one.disk.exists("d/log/" + retired_name(2)));
  run_chores(one.log);
  REQUIRE(one.has_whole_spare());
  CHECK_FALSE(has_leftovers(one.disk));
  while (one.disk.exists(spare))
    one.append(100'000);
  const auto wanted = contents(one.log, 0);
  one.disk.crash_losing_all();
  log_storage again{one.disk, "d/log", small_segments(segment_bytes)};
  CHECK((contents(again, 0) == wanted));
}

TEST_CASE("A spare that runs out of room is removed, and one that fails ends the chore") {
  growing_log one{false};
  one.step();
  one.step();
  int error = 0;
  SUBCASE("no room") {
    error = ENOSPC;
  }
  SUBCASE("a bad disk") {
    error = EIO;
  }
  one.disk.on_call([&](const simulated_disk::call& each) {
    return each.what == simulated_disk::operation::write ? std::optional{error} : std::nullopt;
  });
  if (error == EIO) {
    CHECK_THROWS_AS(one.step(), io_error);
    CHECK_FALSE(one.disk.exists(spare));
    return;
  }
  one.step();
  one.disk.on_call({});
  CHECK_FALSE(one.disk.exists(spare));
  CHECK_FALSE(has_leftovers(one.disk));
  one.append(500'000);
  REQUIRE(one.log.is_full());
  one.step(); // Writes may be waiting now, so it takes one chore.
  CHECK(one.has_whole_spare());
  CHECK_FALSE(one.log.is_full());
}

TEST_CASE("An unfinished spare is finished at once when the log has had to take its reserve") {
  growing_log one{false};
  one.step();
  one.step();
  one.disk.limit_to(one.disk.used_bytes() + 4096);
  while (one.disk.exists("d/log/reserve"))
    one.append(100'000);
  REQUIRE(one.log.is_full());
  one.step();
  CHECK(one.has_whole_spare());
}

} // namespace troupe::test::spare_in_steps_test
