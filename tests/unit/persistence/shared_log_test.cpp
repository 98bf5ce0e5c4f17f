// A log with several groups copies live records forward, so that idle groups keep no old segments.
#include "effort.hpp"
#include "losses.hpp"
#include "shared_log_story.hpp"
#include "snapshots.hpp"

#include <doctest/doctest.h>

#include <cerrno>

namespace troupe::test {

namespace {

/// A record, and where it lies.
struct found_record {
  std::string file;
  std::uint64_t offset = 0;
  record_header header;
};

/// A log whose group 0 is busy and compacts. Tests add the other groups.
struct busy_log {
  explicit busy_log(std::size_t bytes = 4096) : segment_bytes{bytes} {
    open();
    write(voting(g0, 1));
    settle();
  }

  void open(bool may_lose = false) {
    auto options = small_segments(segment_bytes);
    options.may_lose = may_lose;
    log.emplace(disk, "d/log", options);
  }

  void write(const log_write& one) {
    submit(*log, {one});
    perform(wanted, {one});
  }

  /// Adds a record with one entry.
  void add(group_id group, std::size_t bytes) {
    if (wanted[group.value()].vote == hard_state{})
      write(voting(group, 1));
    write(appending(group, {batch(1, wanted[group.value()].last() + 1, {std::string(bytes, 'x')})}));
  }

  /// Group 0 writes about one segment, and compacts it away.
  void churn() {
    for (int i = 0; i < 4; ++i)
      add(g0, segment_bytes / 5);
    const auto last = wanted[0].last();
    write(beginning(g0, 1, last, last));
  }

  /// Runs all chores, which must come to an end.
  void settle() {
    for (int i = 0; run_chore(*log); ++i)
      REQUIRE(i < 1000);
  }

  void run(int segments) {
    for (int i = 0; i < segments; ++i) {
      churn();
      settle();
    }
  }

  void check_contents() {
    for (const auto& [group, content] : wanted)
      CHECK(contents(*log, group) == content);
  }

  void check_restart() {
    check_contents();
    log.reset();
    disk.crash();
    open();
    check_contents();
  }

  std::size_t count_segments() {
    return static_cast<std::size_t>(
        std::ranges::count_if(disk.list("d/log"), [](const auto& name) { return segment_number(name).has_value(); }));
  }

  std::vector<found_record> records(record_type type) {
    std::vector<found_record> all;
    for (const auto& name : disk.list("d/log"))
      if (const auto number = segment_number(name)) {
        const auto bytes = disk.contents(path(*number));
        std::uint64_t at = segment_header_bytes;
        while (const auto found = decode_header(std::string_view{bytes}.substr(at), salt_of(owner, *number))) {
          if (found->header.type == type)
            all.push_back({path(*number), at, found->header});
          at += record_bytes(found->header.payload_bytes);
        }
      }
    return all;
  }

  /// Churns without chores until the next chore copies.
  void make_copy_due() {
    for (int i = 0; i < 8; ++i)
      churn();
  }

  /// No descriptor is left for the first segment.
  void forbid_reads_for_copies() {
    disk.on_call(
        [](const simulated_disk::call& each) { return each.path == segment_1 ? std::optional{EMFILE} : std::nullopt; });
  }

  std::size_t segment_bytes;
  simulated_disk disk{1};
  std::optional<log_storage> log;
  model wanted;
};

} // namespace

TEST_CASE("P17 P18: a shared log keeps every write and stays small, under power cuts, flipped bits and lack of room") {
  shared_log_outcome sum;
  for (std::uint64_t seed = 1; seed <= rounds(50); ++seed) {
    CAPTURE(seed);
    const auto outcome = play_shared_log(seed);
    REQUIRE(outcome.violation.value_or("") == "");
    sum.power_cuts += outcome.power_cuts;
    sum.held_copies += outcome.held_copies;
    sum.skipped_damages += outcome.skipped_damages;
    sum.declared_losses += outcome.declared_losses;
  }
  MESSAGE(sum.power_cuts, " crashes; cases: ", sum.held_copies, " held copies, ", sum.skipped_damages, " skips, ",
          sum.declared_losses, " losses");
  CHECK(std::min({sum.power_cuts, sum.held_copies, sum.skipped_damages, sum.declared_losses}) > 0);
}

TEST_CASE("P18: hundreds of idle groups keep no old segments") {
  busy_log shared{64 << 10};
  for (std::uint32_t group = 1; group <= 300; ++group) {
    shared.add(group_id{group}, 20);
    shared.add(group_id{group}, 20);
    if (group % 2 == 0)
      shared.write(beginning(group_id{group}, 1, 1));
    if (group % 10 == 0)
      shared.run(1);
    REQUIRE(shared.count_segments() <= 9);
  }
  shared.run(20);
  CHECK(shared.count_segments() <= 9);
  shared.check_restart();
}

TEST_CASE("P18: an idle group with much live data is copied at most once for as many bytes of other writes") {
  // The larger records leave half of each segment unused, or need larger segments.
  for (const std::size_t entry_bytes : {300U, 1800U, 3600U}) {
    CAPTURE(entry_bytes);
    busy_log shared;
    const auto count = 120'000 / entry_bytes;
    for (std::size_t i = 0; i < count; ++i)
      shared.add(g1, entry_bytes);
    const auto at_first = shared.count_segments();
    std::uint64_t copied_bytes = 0;
    constexpr int rounds_of_churn = 200;
    for (int i = 0; i < rounds_of_churn; ++i) {
      shared.churn();
      const auto before = shared.disk.count().read_bytes;
      shared.settle();
      copied_bytes += shared.disk.count().read_bytes - before;
      REQUIRE(shared.count_segments() <= at_first + 65); // For 180 KB of dead records.
    }
    CHECK(copied_bytes > 120'000);
    CHECK(copied_bytes <= rounds_of_churn * 4096);
    shared.check_restart();
  }
}

TEST_CASE("a log with one group never copies") {
  busy_log alone;
  alone.write(voting(g1, 1));
  alone.add(g0, 10);
  for (int i = 0; i < 30; ++i) {
    alone.add(g0, 3000);
    alone.write({g0, std::nullopt, log_index{2}, {}});
    alone.settle();
  }
  CHECK(alone.disk.exists(segment_1));
  CHECK(alone.records(record_type::copy).empty());
}

TEST_CASE("only the chore reads for a copy, about 1 MiB a step") {
  busy_log shared{4 << 20};
  for (int i = 0; i < 30; ++i)
    shared.add(g1, 100'000);
  shared.make_copy_due();
  const auto read_bytes = [&] { return shared.disk.count().read_bytes; };
  while (shared.disk.exists(segment_1)) {
    const auto at_first = read_bytes();
    const auto work = shared.log->next_chore().value_or(nullptr);
    REQUIRE(work);
    CHECK(read_bytes() == at_first);
    work();
    const auto after_work = read_bytes();
    CHECK(after_work - at_first < 1'200'000);
    shared.log->chore_done();
    CHECK(read_bytes() - after_work <= segment_header_bytes); // Of a new segment.
  }
  shared.check_restart();
}

TEST_CASE("a read that was planned before a copy keeps the old segment") {
  busy_log shared;
  shared.add(g1, 10);
  auto plan = shared.log->plan_read({g1, log_index{1}, log_index{1}, 1000});
  shared.run(8);
  CHECK(shared.records(record_type::copy).size() == 1);
  CHECK(plan().size() == 1);
  plan = nullptr;
  shared.settle();
  CHECK_FALSE(shared.disk.exists(segment_1));
  shared.check_restart();
}

TEST_CASE("P17: while a copy finds no room, reads use the original, and writes wait behind the copy") {
  for (const auto failing : {simulated_disk::operation::write, simulated_disk::operation::sync}) {
    busy_log shared;
    shared.write(voting(g1, 1));
    shared.write(appending(g1, {batch(1, 1, {"a", "b", "c"})}));
    shared.make_copy_due();
    shared.disk.on_call([&](const simulated_disk::call& each) {
      return each.what == failing && each.path.ends_with(".log") ? std::optional{ENOSPC} : std::nullopt;
    });
    run_chores(*shared.log);
    REQUIRE(shared.log->is_full());
    CHECK(shared.disk.exists(segment_1));
    shared.check_contents();
    bool is_done = false;
    const log_write cut{g1, std::nullopt, log_index{3}, {}};
    shared.log->submit({cut}, [&] { is_done = true; });
    perform(shared.wanted, {cut});
    CHECK_FALSE(is_done);
    shared.disk.on_call({});
    shared.settle();
    CHECK(is_done);
    CHECK_FALSE(shared.disk.exists(segment_1));
    shared.check_restart();
  }
}

TEST_CASE("Z3: a disk that an idle group has filled heals by copying") {
  for (const int idle_records : {1, 30}) {
    CAPTURE(idle_records);
    busy_log shared;
    for (int i = 0; i < idle_records; ++i)
      shared.add(g1, 200);
    shared.run(3); // Too few dead segments for a disk with room.
    REQUIRE(shared.records(record_type::copy).empty());
    shared.disk.limit_to(shared.disk.used_bytes());
    shared.forbid_reads_for_copies();
    while (!shared.log->is_full()) {
      shared.add(g0, 100);
      run_chores(*shared.log);
    }
    shared.disk.on_call({});
    shared.settle();
    CHECK_FALSE(shared.log->is_full());
    CHECK_FALSE(shared.disk.exists(segment_1));
    shared.check_restart();
  }
}

TEST_CASE("Z3: on a full disk, copies take no room unless that frees a segment") {
  busy_log shared;
  SUBCASE("all records are live") {
    for (int i = 0; i < 40; ++i)
      shared.add(g1, 300);
  }
  SUBCASE("the oldest segment's records do not all fit") {
    for (int i = 0; i < 10; ++i)
      shared.add(g1, 250);
    shared.run(3);
  }
  shared.disk.limit_to(shared.disk.used_bytes());
  while (!shared.log->is_full())
    shared.add(g0, 100);
  for (int i = 0; i < 10; ++i) // In the reserve.
    shared.add(g0, 100);
  run_chores(*shared.log);
  CHECK(shared.log->is_full());
  CHECK_FALSE(shared.log->is_holding());
  CHECK(shared.records(record_type::copy).empty());
  shared.check_contents();
}

TEST_CASE("a copy that lacks a larger segment is not tried for ever, and leaves the disk usable") {
  busy_log shared;
  shared.add(g1, 20'000);
  shared.run(6);
  for (int i = 0; i < 6; ++i)
    shared.churn();
  shared.disk.limit_to(shared.disk.used_bytes() + 10'000);
  shared.add(g0, 2000);
  shared.settle();
  CHECK_FALSE(shared.log->is_full());
  CHECK(shared.records(record_type::copy).empty());
  shared.disk.limit_to(1 << 20);
  shared.run(2);
  CHECK(shared.records(record_type::copy).size() == 1);
  shared.check_restart();
}

TEST_CASE("a copy waits out a lack of descriptors, but never hides damage") {
  busy_log shared;
  shared.add(g1, 100);
  shared.make_copy_due();
  SUBCASE("no descriptors") {
    shared.forbid_reads_for_copies();
    shared.settle();
    shared.disk.on_call({});
    shared.run(1);
    CHECK_FALSE(shared.disk.exists(segment_1));
  }
  SUBCASE("a flipped bit") {
    flip(shared.disk, segment_1, segment_header_bytes + record_header_bytes + 50);
    CHECK_THROWS_WITH_AS(shared.settle(), doctest::Contains(segment_1.c_str()), storage_error);
    CHECK(shared.records(record_type::copy).empty());
  }
}

TEST_CASE("P3: a group without a snapshot whose copies are damaged declares a loss, and begins empty") {
  busy_log shared;
  shared.add(g1, 100);
  shared.run(4);
  shared.add(g1, 100);
  while (shared.disk.exists(segment_1))
    shared.run(1);
  shared.log.reset();
  const auto copy = shared.records(record_type::copy).at(0);
  flip(shared.disk, copy.file, copy.offset + record_header_bytes + 50);
  CHECK_THROWS_AS(shared.open(), storage_error);
  shared.open(true);
  CHECK(shared.log->report().begun_anew.at(g1) == log_index{});
  CHECK(contents(*shared.log, 1).vote.lost != 0);
  CHECK(contents(*shared.log, 1).entries.empty());
}

TEST_CASE("P3: a damaged copy is skipped if a snapshot replaces it, but excuses no gap before it") {
  busy_log shared;
  shared.add(g1, 100);
  shared.run(4);
  shared.add(g1, 100);
  while (shared.disk.exists(segment_1))
    shared.run(1);
  shared.run(1);
  save(*shared.log, 1, mark_at(1), "state");
  shared.log.reset();
  const auto copy = shared.records(record_type::copy).at(0);
  flip(shared.disk, copy.file, copy.offset + record_header_bytes + 50);
  SUBCASE("the copy alone") {
    shared.open();
    CHECK(shared.log->recover(g1, 0).start.before.index == log_index{1});
    CHECK(contents(*shared.log, 1).entries.size() == 1);
  }
  SUBCASE("and the header of the group's last entry") {
    for (const auto& each : shared.records(record_type::entries))
      if (each.header.group == g1)
        flip(shared.disk, each.file, each.offset + 20);
    CHECK_THROWS_AS(shared.open(), storage_error);
  }
}

} // namespace troupe::test
