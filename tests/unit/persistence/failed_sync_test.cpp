// After a sync has failed, readers see bytes that are not on the disk, and no later sync saves them. What a start tells
// must be there all the same when the power goes.
#include "effort.hpp"
#include "operations.hpp"
#include "tests/unit/persistence/support.hpp"

#include <doctest/doctest.h>

#include <cerrno>

namespace troupe::test {

namespace {

using operation = simulated_disk::operation;

std::unique_ptr<log_storage> start(simulated_disk& disk, std::size_t segment_bytes = 4096) {
  return std::make_unique<log_storage>(disk, "d/log", small_segments(segment_bytes));
}

/// The process submits, a sync of that fails, and the process ends.
void fail_to_submit(simulated_disk& disk, const std::vector<log_write>& writes) {
  const auto log = start(disk);
  disk.fail(operation::sync, 1, EIO);
  bool is_done = false;
  CHECK_THROWS_AS(log->submit(writes, [&] { is_done = true; }), io_error);
  CHECK_FALSE(is_done);
}

/// What a start gives out, before and after the power has gone.
void expect_kept(simulated_disk& disk, const model_group& wanted) {
  disk.end_processes();
  auto log = start(disk);
  CHECK(contents(*log, 0) == wanted);
  disk.crash_losing_all();
  log.reset();
  log = start(disk);
  CHECK(contents(*log, 0) == wanted);
}

/// How a life ends, and the next begins.
void end_life(simulated_disk& disk, std::mt19937_64& random) {
  switch (random() % 5) {
  case 0: return disk.crash();
  case 1: return disk.crash_losing_all();
  default: return disk.end_processes();
  }
}

} // namespace

TEST_CASE("P6 entries whose sync failed are on the disk before a start tells of them") {
  simulated_disk disk{1};
  start(disk)->submit({voting(g0, 1)}, [] {});
  fail_to_submit(disk, {appending(g0, {batch(1, 1, {"a", std::string(1000, 'b')})})});
  expect_kept(disk, {{term_number{1}, nobody}, {{1, "a"}, {1, std::string(1000, 'b')}}});
}

TEST_CASE("P6 E1 a vote whose sync failed is on the disk before a start counts on it") {
  simulated_disk disk{1};
  start(disk)->submit({voting(g0, 1)}, [] {});
  fail_to_submit(disk, {voting(g0, 2, 3)});
  expect_kept(disk, {{term_number{2}, peer_id{3}}, {}});
}

TEST_CASE("P6 a torn write is undone on the disk, too, where the sync of its undoing failed") {
  simulated_disk before{1};
  start(before)->submit({voting(g0, 1), appending(g0, {batch(1, 1, {"a"})})}, [] {});
  {
    const auto log = start(before);
    log->write({appending(g0, {batch(1, 2, {std::string(600, 'b'), std::string(1500, 'c')})})});
    // All of it reaches the disk but the sector with its beginning.
    std::optional<std::uint64_t> first;
    before.crash_keeping([&](const std::string& path, std::uint64_t sector, std::size_t versions) {
      if (!path.ends_with(".log"))
        return versions;
      first = first.value_or(sector);
      return sector == *first ? std::size_t{0} : versions;
    });
  }
  // One of the syncs of the start fails. The next start finds nothing to undo, and goes on with a record that ends
  // anywhere in a sector: were the old bytes still on the disk, one of them would end where they begin.
  for (std::uint64_t failing = 1; failing <= 6; ++failing)
    for (std::size_t size = 600; size < 600 + 512; size += 8) {
      CAPTURE(failing);
      CAPTURE(size);
      const auto disk = before.clone();
      disk->fail(operation::sync, failing, EIO);
      try {
        start(*disk);
      } catch (const io_error&) {
      }
      disk->end_processes();
      {
        const auto log = start(*disk);
        REQUIRE(contents(*log, 0).entries.size() == 1);
        log->submit({appending(g0, {batch(1, 2, {std::string(size, 'd')})})}, [] {});
      }
      disk->crash_losing_all();
      const std::vector<model_entry> wanted{{1, "a"}, {1, std::string(size, 'd')}};
      REQUIRE(contents(*start(*disk), 0).entries == wanted);
    }
}

TEST_CASE("P6 any syncs fail in any lives of a store, and nothing that was told is lost, nor any start refused") {
  std::size_t failures = 0;
  for (std::uint64_t seed = 1; seed <= rounds(300); ++seed) {
    CAPTURE(seed);
    simulated_disk disk{seed};
    std::mt19937_64 random{seed};
    operations all{seed};
    ledger told;
    told.allow_skipping();
    for (int life = 0; life < 12; ++life) {
      CAPTURE(life);
      disk.fail(operation::sync, 1 + random() % (life % 2 == 0 ? 10 : 40), EIO);
      try {
        const auto log = start(disk);
        REQUIRE(told.objection(*log) == "");
        told.take_up(*log);
        all.go_on(told);
        for (int step = 0; step < 8; ++step)
          all.next(*log, told);
      } catch (const io_error&) {
        ++failures;
      }
      end_life(disk, random);
    }
  }
  MESSAGE(failures << " failed syncs");
}

TEST_CASE("Z3 P6: a sync of a start finds no room: the start takes that of the reserve, and the store takes writes") {
  simulated_disk before{1};
  {
    const auto log = start(before);
    log->submit({voting(g0, 1), appending(g0, {batch(1, 1, {"a"})})}, [] {});
    run_chores(*log);
    REQUIRE(before.exists("d/log/reserve"));
  }
  before.end_processes();
  const auto syncs_before = before.count().syncs;
  start(before);
  const auto syncs = before.count().syncs - syncs_before - 1; // The last is that of the end.
  REQUIRE(syncs >= 4);
  before.end_processes();
  for (std::uint64_t failing = 1; failing <= syncs; ++failing) {
    CAPTURE(failing);
    const auto disk = before.clone();
    disk->fail(operation::sync, failing, ENOSPC);
    std::unique_ptr<log_storage> log;
    if (!if_room([&] { log = start(*disk); })) {
      CHECK(failing == 3); // The sync of a segment that was only read. A new start reads it again.
      log = start(*disk);
    }
    CHECK_FALSE(log->is_holding());
    bool is_done = false;
    log->submit({voting(g0, 2, 3), appending(g0, {batch(2, 2, {"b"})})}, [&] { is_done = true; });
    CHECK(is_done);
    log.reset();
    expect_kept(*disk, {{term_number{2}, peer_id{3}}, {{1, "a"}, {2, "b"}}});
  }
}

TEST_CASE("a start writes again only what is behind the last position known to be durable") {
  simulated_disk disk{1};
  constexpr std::size_t segment_bytes = std::size_t{4} << 20;
  {
    const auto log = start(disk, segment_bytes);
    log->submit({voting(g0, 1)}, [] {});
    for (std::uint64_t index = 1; index <= 100; ++index)
      log->submit({appending(g0, {batch(1, index, {std::string(100'000, 'x')})})}, [] {});
  }
  disk.end_processes();
  const auto before = disk.count().written_bytes;
  const auto log = start(disk, segment_bytes);
  CHECK(log->recover(g0, 0).last == log_index{100});
  CHECK(disk.count().written_bytes - before < 32'000);
}

} // namespace troupe::test
