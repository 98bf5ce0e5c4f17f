// A full disk is a state: met where the log goes on in another segment, never within a record, and left without a
// restart.
#include "operations.hpp"
#include "persistence/data_directory.hpp"
#include "tests/unit/persistence/support.hpp"

#include <doctest/doctest.h>

#include <cerrno>

namespace troupe::test {

namespace {

constexpr std::uint64_t segment_bytes = 4096;

/// A log on a disk that has room for so many segments more than it has when the log is made, reserve included.
struct small_disk {
  simulated_disk disk{1};
  std::unique_ptr<log_storage> log;
  std::uint64_t index = 0;     ///< Of the last entry submitted.
  std::uint64_t done_upto = 0; ///< Of the last one that is told to be durable.

  explicit small_disk(std::uint64_t more_segments) {
    open();
    log->submit({voting(g0, 1)}, [] {});
    run_chores(*log);
    REQUIRE(disk.exists("d/log/reserve"));
    REQUIRE_FALSE(log->is_full());
    disk.limit_to(disk.used_bytes() + more_segments * segment_bytes);
  }

  void open() { log = std::make_unique<log_storage>(disk, "d/log", small_segments()); }

  void add(std::size_t size = 500) {
    ++index;
    log->submit({appending(g0, {batch(1, index, {std::string(size, 'x')})})}, [this, at = index] { done_upto = at; });
  }

  void give_room(std::uint64_t segments) { disk.limit_to(disk.used_bytes() + segments * segment_bytes); }

  /// Power goes: what was told is there.
  void expect_all_told() {
    const auto copy = disk.clone();
    copy->crash_losing_all();
    log_storage again{*copy, "d/log", small_segments()};
    REQUIRE(contents(again, 0).last() >= done_upto);
    REQUIRE(contents(again, 0).last() <= index);
  }
};

} // namespace

TEST_CASE("Z1 Z2: a store is full when half a segment is left without a spare, and stays so until spare and reserve "
          "are there") {
  small_disk place{0};
  while (!place.log->is_full()) {
    place.add();
    run_chores(*place.log);
    REQUIRE(place.index < 100);
  }
  CHECK_FALSE(place.disk.exists(path(2)));
  CHECK(place.disk.contents(path(1)).find_last_not_of('\0') >= segment_bytes / 2 - 600);
  CHECK(place.done_upto == place.index);
  for (const auto& name : place.disk.list("d/log"))
    CHECK_FALSE(is_leftover(name)); // Nothing is left of what found no room.

  SUBCASE("what still comes goes to the reserve, and is as durable as ever") {
    while (!place.disk.exists(path(2)))
      place.add();
    CHECK_FALSE(place.disk.exists("d/log/reserve"));
    CHECK(place.log->is_full());
    CHECK(place.done_upto == place.index);
    place.expect_all_told();
    place.give_room(1);
    run_chores(*place.log);
    CHECK(place.disk.exists("d/log/spare"));
    CHECK(place.log->is_full()); // The reserve is first to be whole again.
    place.give_room(1);
    run_chores(*place.log);
    CHECK(place.disk.exists("d/log/reserve"));
    CHECK_FALSE(place.log->is_full());
  }
  SUBCASE("space that returns ends it at the next chore") {
    place.give_room(1);
    run_chores(*place.log);
    CHECK_FALSE(place.log->is_full());
  }
}

TEST_CASE("Z3: when the reserve is used up, too, writes are held in order, votes are not, and nothing is lost") {
  small_disk place{0};
  while (!place.log->is_holding()) {
    place.add();
    REQUIRE(place.index < 100);
  }
  CHECK(place.disk.exists(path(2)));
  CHECK_FALSE(place.disk.exists(path(3)));
  CHECK(place.done_upto == place.index - 1);
  const auto lengths = place.disk.used_bytes();
  run_chores(*place.log);
  CHECK(place.done_upto == place.index - 1);
  CHECK(place.disk.used_bytes() == lengths);
  place.expect_all_told();

  SUBCASE("room for one segment is enough to go on") {
    place.give_room(1);
    run_chores(*place.log);
    CHECK_FALSE(place.log->is_holding());
    CHECK(place.done_upto == place.index);
    CHECK(place.log->is_full());
    place.give_room(2);
    run_chores(*place.log);
    CHECK_FALSE(place.log->is_full());
    place.add();
    CHECK(place.done_upto == place.index);
    place.expect_all_told();
    CHECK(contents(*place.log, 0).last() == place.index);
  }
  SUBCASE("or a restart that finds room") {
    place.disk.crash();
    place.give_room(3);
    place.open();
    CHECK(contents(*place.log, 0).last() == place.done_upto);
    run_chores(*place.log);
    CHECK_FALSE(place.log->is_full());
  }
  SUBCASE("a restart that finds none is full from the beginning") {
    place.log.reset();
    place.disk.crash();
    place.open();
    CHECK(place.log->is_full());
    CHECK(contents(*place.log, 0).last() == place.done_upto);
  }
}

TEST_CASE("a store that restarts without room for a spare still uses the reserve that it has") {
  small_disk place{0};
  while (!place.log->is_full()) {
    place.add();
    run_chores(*place.log);
    REQUIRE(place.index < 100);
  }
  place.log.reset();
  place.open();
  run_chores(*place.log);
  while (place.disk.exists("d/log/reserve")) {
    place.add();
    REQUIRE(place.done_upto == place.index);
  }
  CHECK(place.disk.exists(path(2)));
  place.expect_all_told();
}

TEST_CASE("a vote beside entries that are held is durable all the same") {
  small_disk place{0};
  while (!place.disk.exists(path(2)))
    place.add();
  bool told = false;
  place.log->submit({voting(g0, 2, 3), appending(g0, {batch(2, place.index + 1, {std::string(3200, 'y')})})},
                    [&] { told = true; });
  CHECK(place.log->is_holding());
  CHECK_FALSE(told);
  auto copy = place.disk.clone();
  copy->crash_losing_all();
  log_storage again{*copy, "d/log", small_segments()};
  CHECK(contents(again, 0).vote == hard_state{term_number{2}, peer_id{3}});
  CHECK(contents(again, 0).last() == place.index);
  place.give_room(2);
  run_chores(*place.log);
  CHECK(told);
  CHECK(contents(*place.log, 0).last_term() == 2);
}

TEST_CASE("several writes of several batches are held where the room ends, and go on there, each once") {
  for (std::size_t size = 100; size <= 900; size += 50) {
    CAPTURE(size);
    small_disk place{0};
    std::vector<log_write> writes;
    model expected;
    perform(expected, {voting(g0, 1)});
    for (std::uint64_t i = 1; i <= 12; ++i) {
      writes.push_back(
          appending(g0, {batch(1, 2 * i - 1, {std::string(size, 'a')}), batch(1, 2 * i, {std::string(size, 'b')})}));
      if (i % 3 == 0)
        writes.push_back({g0, std::nullopt, log_index{2 * i}, {batch(1, 2 * i, {std::string(size, 'c')})}});
    }
    perform(expected, writes);
    int told = 0;
    place.log->submit(writes, [&] { ++told; });
    CHECK(place.log->is_holding() == (told == 0));
    for (int i = 0; i < 10 && told == 0; ++i) {
      place.give_room(1);
      run_chores(*place.log);
    }
    CHECK(told == 1);
    CHECK(contents(*place.log, 0) == expected[0]);
    place.log.reset();
    place.disk.crash_losing_all();
    place.open();
    CHECK(contents(*place.log, 0) == expected[0]);
  }
}

TEST_CASE("a batch larger than a segment is held, too, until there is room for it") {
  small_disk place{3};
  place.add(20000);
  CHECK(place.log->is_holding());
  CHECK(place.log->is_full());
  run_chores(*place.log);
  CHECK(place.log->is_holding());
  place.give_room(8);
  run_chores(*place.log);
  CHECK_FALSE(place.log->is_holding());
  CHECK(place.done_upto == 1);
  run_chores(*place.log);
  CHECK_FALSE(place.log->is_full());
  place.expect_all_told();
}

TEST_CASE("segments that leave a log on a full disk become its spare and reserve: forgetting makes room") {
  small_disk place{1};
  while (!place.log->is_holding())
    place.add();
  auto start = beginning(g0, 1, place.index - 2);
  CHECK(place.log->is_full());
  place.give_room(1);
  run_chores(*place.log);
  REQUIRE_FALSE(place.log->is_holding());
  CHECK(place.log->is_full());
  place.disk.limit_to(place.disk.used_bytes() + 2000); // For a snapshot, and nothing else.
  submit(*place.log, {start});
  place.disk.limit_to(place.disk.used_bytes());
  run_chores(*place.log);
  CHECK_FALSE(place.log->is_full());
  CHECK_FALSE(place.disk.exists(path(1)));
  place.expect_all_told();
}

TEST_CASE("P6: an error that is not lack of room ends the store: it is not tried again") {
  small_disk place{5};
  SUBCASE("EIO where a segment is made") {
    place.disk.on_call([](const simulated_disk::call& each) -> std::optional<int> {
      return each.is_change && each.path.ends_with(".log.tmp") ? std::optional{EIO} : std::nullopt;
    });
    CHECK_THROWS_AS(
        [&] {
          while (place.index < 100)
            place.add();
        }(),
        io_error);
  }
  SUBCASE("EIO in a chore leaves it") {
    while (place.done_upto * 500 < segment_bytes / 4)
      place.add();
    const auto work = place.log->next_chore();
    REQUIRE(work);
    place.disk.fail(simulated_disk::operation::write, 2, EIO);
    CHECK_THROWS_AS((*work)(), io_error);
    return;
  }
  CHECK_THROWS_AS(place.add(), storage_error);
  CHECK(place.done_upto < place.index);
}

TEST_CASE(
    "Z3: a node starts on a full disk, without a block set aside too: its identity takes the room of the reserve") {
  simulated_disk disk{1};
  const std::vector members{peer_id{1}};
  log_options options = small_segments();
  {
    data_directory directory{disk, "d", "troupe", peer_id{1}, members, uuid_of_name("u")};
    options.identity = directory.identity();
    log_storage log{disk, "d/log", options};
    directory.remember_log();
    log.submit({voting(g0, 1), appending(g0, {batch(1, 1, {"kept"})})}, [] {});
    run_chores(log);
  }
  bool is_set_aside = true;
  SUBCASE("the block set aside for the identity is there") {}
  SUBCASE("somebody has removed it") {
    disk.remove("d/identity.room");
    disk.sync_directory("d");
    is_set_aside = false;
  }
  disk.crash();
  disk.limit_to(disk.used_bytes() - 300); // Others have taken what they could.
  data_directory directory{disk, "d", "troupe", peer_id{1}, members, uuid_of_name("u")};
  CHECK(directory.boot() == 2);
  options.must_exist = true;
  log_storage log{disk, "d/log", options};
  CHECK(log.is_full() == !is_set_aside);
  CHECK(contents(log, 0).entries.size() == 1);
  log.submit({appending(g0, {batch(1, 2, {"and on"})})}, [] {});
  CHECK(contents(log, 0).entries.size() == 2);
  disk.limit_to(disk.used_bytes() + 2 * segment_bytes);
  run_chores(log);
  CHECK_FALSE(log.is_full());
}

TEST_CASE("more groups than the vote file holds, on a full disk: a larger one takes the room of the reserve") {
  small_disk place{0};
  place.disk.limit_to(place.disk.used_bytes() + 17000); // Enough for it only with the reserve's.
  for (std::uint32_t group = 1; group < 12; ++group)
    place.log->submit({voting(group_id{group}, 3, 2)}, [] {});
  CHECK_FALSE(place.disk.exists("d/log/reserve"));
  CHECK(place.log->is_full());
  place.disk.crash_losing_all();
  place.open();
  CHECK(contents(*place.log, 11).vote == hard_state{term_number{3}, peer_id{2}});
}

TEST_CASE("power lost at any instant of a full disk's life leaves all that was told") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    small_disk place{1};
    place.disk.reseed(seed);
    struct image {
      std::unique_ptr<simulated_disk> disk;
      std::uint64_t done_upto;
    };
    std::vector<image> images;
    place.disk.on_call([&](const simulated_disk::call& each) -> std::optional<int> {
      if (each.is_change)
        images.push_back({place.disk.clone(), place.done_upto});
      return std::nullopt;
    });
    for (int round = 0; round < 2; ++round) {
      while (!place.log->is_holding()) {
        place.add(700);
        run_chore(*place.log);
      }
      place.give_room(1);
      run_chores(*place.log);
      place.give_room(2);
      run_chores(*place.log);
    }
    place.disk.on_call(nullptr); // The images go before the log does, and it has a last word.
    for (std::size_t i = 0; i < images.size(); ++i) {
      CAPTURE(seed);
      CAPTURE(i);
      images[i].disk->crash();
      images[i].disk->limit_to(images[i].disk->used_bytes());
      log_storage log{*images[i].disk, "d/log", small_segments()};
      REQUIRE(contents(log, 0).last() >= images[i].done_upto);
    }
  }
}

TEST_CASE("Z3 P6: what a write or a sync finds no room for is not told, and is written again") {
  for (const auto what : {simulated_disk::operation::write, simulated_disk::operation::sync}) {
    small_disk place{5};
    place.disk.fail(what, 1, ENOSPC);
    place.add();
    CHECK(place.log->is_holding());
    CHECK(place.done_upto == 0);
    run_chores(*place.log);
    CHECK(place.done_upto == 1);
    place.expect_all_told();
  }
}

TEST_CASE("Z3: where blocks are shared with a copy, a write into room set aside that finds none is held, and goes on") {
  small_disk place{0};
  place.add();
  place.disk.share_blocks();
  place.disk.limit_to(place.disk.used_bytes());
  place.add();
  CHECK(place.log->is_holding());
  CHECK(place.log->is_full());
  run_chores(*place.log);
  CHECK(place.done_upto == place.index - 1);
  SUBCASE("with room") {
    place.give_room(10);
    run_chores(*place.log);
    CHECK_FALSE(place.log->is_holding());
    CHECK(place.done_upto == place.index);
    run_chores(*place.log);
    CHECK_FALSE(place.log->is_full());
    place.expect_all_told();
  }
  SUBCASE("or after a restart with room, in files that share nothing") {
    place.log.reset();
    place.disk.crash();
    place.give_room(20);
    place.open();
    CHECK(contents(*place.log, 0).last() >= place.done_upto);
    run_chores(*place.log);
    for (const auto* name : {"d/log/votes", "d/log/hint", "d/log/reserve"})
      CHECK(place.disk.open(name, open_mode::read)->is_overwritten_in_place());
    place.index = contents(*place.log, 0).last();
    place.add();
    CHECK(place.done_upto == place.index);
  }
}

TEST_CASE("Z3: a store whose blocks are all shared starts on a full disk, in the room of the reserve") {
  simulated_disk disk{1};
  const auto options = small_segments(std::size_t{64} << 10);
  {
    log_storage log{disk, "d/log", options};
    log.submit({voting(g0, 1), appending(g0, {batch(1, 1, {"x"})})}, [] {});
    run_chores(log);
    REQUIRE(disk.exists("d/log/reserve"));
  }
  disk.share_blocks();
  disk.limit_to(disk.used_bytes());
  disk.end_processes();
  log_storage log{disk, "d/log", options};
  CHECK(contents(log, 0).last() == 1);
  CHECK(disk.exists(path(2))); // It goes on in a segment that shares nothing.
  run_chores(log);
  CHECK(log.is_full());
  bool is_done = false;
  log.submit({appending(g0, {batch(1, 2, {"y"})})}, [&] { is_done = true; });
  CHECK(is_done);
}

TEST_CASE("Z3 P6: writes and syncs that find no room at any time are held and written again, and nothing told is lost") {
  std::size_t failures = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    simulated_disk disk{seed};
    operations all{seed};
    ledger told;
    log_storage log{disk, "d/log", small_segments()};
    std::mt19937_64 random{seed};
    disk.on_call([&](const simulated_disk::call& each) -> std::optional<int> {
      const auto may_fail = each.what == simulated_disk::operation::write || each.what == simulated_disk::operation::sync;
      if (!may_fail || each.path.find("/snapshots/") != std::string::npos || random() % 12 != 0)
        return std::nullopt;
      ++failures;
      return random() % 2 == 0 ? ENOSPC : EDQUOT;
    });
    for (int step = 0; step < 60; ++step) {
      CAPTURE(step);
      all.next(log, told);
      const auto copy = disk.clone();
      copy->reseed(seed * 100 + static_cast<std::uint64_t>(step));
      if (step % 2 == 0)
        copy->crash();
      else
        copy->crash_losing_all();
      log_storage again{*copy, "d/log", small_segments()};
      REQUIRE(told.objection(again) == "");
    }
  }
  MESSAGE(failures << " calls without room");
}

} // namespace troupe::test
