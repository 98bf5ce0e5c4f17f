// The process runs out of file descriptors, or meets its limit on file sizes. The disk itself is sound.
#include "persistence/replica_directory.hpp"
#include "tests/support/resource_limit.hpp"
#include "tests/unit/persistence/operations.hpp"
#include "tests/unit/persistence/real_directory.hpp"
#include "tests/unit/persistence/snapshots.hpp"
#include "troupe/durable_log.hpp"

#include <doctest/doctest.h>

#include <cerrno>
#include <csignal>
#include <filesystem>

namespace troupe::test::shortage {

namespace {

/// Fails each call that needs a descriptor, if `fails` is true then.
simulated_disk::hook without_descriptors(const std::function<bool()>& fails, int number = EMFILE) {
  return [=](const simulated_disk::call& each) {
    using enum simulated_disk::operation;
    const bool opens = each.what == open || each.what == list || each.what == sync_directory;
    return opens && fails() ? std::optional{number} : std::nullopt;
  };
}

/// Submits entries of 1000 bytes until one is held. Returns its index, and sets `is_done` once it is durable.
std::uint64_t submit_until_held(log_storage& log, bool& is_done) {
  std::uint64_t index = 0;
  for (is_done = true; is_done;) {
    REQUIRE(++index < 100);
    is_done = false;
    log.submit({appending(g0, {batch(1, index, {std::string(1000, 'x')})})}, [&is_done] { is_done = true; });
  }
  return index;
}

} // namespace

TEST_CASE("shortage: whichever call finds no descriptor, the log goes on and keeps what it has acknowledged") {
  int failing = 0;
  for (bool has_failed = true; has_failed;) {
    int left = ++failing;
    CAPTURE(failing);
    simulated_disk disk{1};
    operations all{11};
    ledger acknowledged;
    log_storage log{disk, "d/log", small_segments()};
    disk.on_call(without_descriptors([&] { return --left == 0; }));
    for (int step = 0; step < 80; ++step) {
      all.next(log, acknowledged);
      if (log.is_full())
        REQUIRE(log.why_full() == disk_fault::no_descriptors);
    }
    has_failed = left <= 0;
    disk.on_call({});
    run_chores(log);
    CHECK_FALSE(log.is_full());
    CHECK_FALSE(log.find_missing_file());
    const auto copy = disk.clone();
    copy->crash_losing_all();
    log_storage again{*copy, "d/log", small_segments()};
    REQUIRE(acknowledged.objection(again) == "");
  }
  CHECK(failing > 100);
}

TEST_CASE("shortage: writes wait for descriptors, and neither spare nor reserve is spent") {
  for (const int number : {EMFILE, ENFILE})
    for (const bool is_restart : {false, true}) { // A restart reads both files before it counts on them.
      simulated_disk disk{1};
      std::optional<log_storage> log{std::in_place, disk, "d/log", small_segments()};
      submit(*log, {voting(g0, 1), voting(g1, 1), appending(g1, {batch(1, 1, {std::string(1500, 'x')})})});
      run_chores(*log);
      if (is_restart)
        log.emplace(disk, "d/log", small_segments());
      disk.on_call(without_descriptors([] { return true; }, number));
      bool is_done = false;
      const auto held = submit_until_held(*log, is_done);
      run_chores(*log);
      CHECK_FALSE(is_done);
      CHECK(log->is_full());
      CHECK(log->why_full() == disk_fault::no_descriptors);
      CHECK_FALSE(log->find_missing_file());
      CHECK(disk.exists("d/log/spare"));
      CHECK(disk.exists("d/log/reserve"));
      disk.on_call({});
      run_chores(*log);
      CHECK(is_done);
      CHECK_FALSE(log->is_full());
      CHECK(contents(*log, 0).last() == held);
    }
}

TEST_CASE("shortage: votes wait while their file cannot grow, and none goes to the file that was replaced") {
  constexpr std::uint32_t groups = 9; // One more than a new file has slots.
  for (int first = 1; first <= 4; ++first) {
    CAPTURE(first);
    simulated_disk disk{1};
    log_storage log{disk, "d/log", small_segments()};
    run_chores(log);
    disk.on_call(without_descriptors([calls = 0, first]() mutable { return ++calls >= first; }));
    bool is_done = false;
    for (std::uint32_t group = 0; group < groups; ++group) {
      is_done = false;
      log.submit({voting(group_id{group}, 1)}, [&] { is_done = true; });
    }
    CHECK(is_done == (first == 4));
    CHECK(disk.exists("d/log/reserve"));
    CHECK_FALSE(log.find_missing_file());
    disk.on_call({});
    run_chores(log);
    REQUIRE(is_done);
    submit(log, {voting(g0, 2)});
    const auto copy = disk.clone();
    copy->crash_losing_all();
    log_storage again{*copy, "d/log", small_segments()};
    CHECK(again.groups().size() == groups);
    CHECK(contents(again, 0).vote.current_term == term_number{2});
  }
}

TEST_CASE("shortage: a replica is created and deleted in the end, whichever calls have found no descriptor") {
  bool has_failed = true;
  for (int first = 1; has_failed; ++first)
    for (const int count : {1, 2, 3, 50}) {
      INFO(count, " calls from ", first);
      simulated_disk disk{1};
      replica_directory replicas{disk, "d", small_segments()};
      int call = 0;
      disk.on_call(without_descriptors([&] { return ++call >= first && call < first + count; }));
      while (replicas.list().replicas.empty())
        unless_full([&] { static_cast<void>(replicas.create(g1, {{peer_id{1}}})); });
      const auto copy = disk.clone();
      copy->crash_losing_all();
      CHECK(replica_directory(*copy, "d", small_segments()).open(g1));
      while (!replicas.list().replicas.empty() || disk.exists("d/groups/1"))
        unless_full([&] { replicas.list().replicas.empty() ? replicas.finish_removals() : replicas.remove(g1); });
      has_failed = call >= first;
    }
}

TEST_CASE("shortage: a directory does not count as durable while no descriptor is free to sync it") {
  const real_directory place;
  const testing::resource_limit no_descriptors{RLIMIT_NOFILE, 3};
  for (int tries = 0; tries < 2; ++tries) // The second finds the directory.
    CHECK_THROWS_AS(real_file_system()->make_directories(place / "new"), io_error);
}

TEST_CASE("shortage: a snapshot beyond ulimit -f fails alone, and a segment waits") {
  const real_directory place;
  const auto files = real_file_system();
  log_storage log{*files, place / "log", small_segments()};
  submit(log, {voting(g0, 1)});
  run_chores(log);
  const std::string large(100'000, 'x');
  bool is_done = false;
  auto cause = disk_fault::none;
  {
    const testing::resource_limit small_files{RLIMIT_FSIZE, 50'000}; // No check in here: it may write to a file.
    try {
      save(log, 0, mark_at(1), large);
    } catch (const out_of_space& failure) {
      cause = failure.cause;
    }
    log.submit({appending(g0, {batch(1, 1, {large})})}, [&] { is_done = true; });
    run_chores(log);
  }
  CHECK(cause == disk_fault::file_too_large);
  CHECK(files->list(place / "log/snapshots").empty());
  CHECK_FALSE(is_done);
  CHECK(log.why_full() == disk_fault::file_too_large);
  run_chores(log);
  CHECK(is_done);
  CHECK_FALSE(log.is_full());
  sigset_t blocked;
  REQUIRE(::pthread_sigmask(SIG_BLOCK, nullptr, &blocked) == 0);
  CHECK(::sigismember(&blocked, SIGXFSZ) == 0);
}

TEST_CASE("a durable log stays in its relative directory after chdir") {
  const real_directory place;
  const auto before = std::filesystem::current_path();
  std::filesystem::current_path(place / ".");
  const auto log = open_durable_log("data", {"troupe", peer_id{1}, {peer_id{1}}}, 4096);
  std::filesystem::current_path(before);
  bool is_done = false;
  submit(*log, {voting(g0, 1), appending(g0, {batch(1, 1, {std::string(5000, 'x')})})}, [&] { is_done = true; });
  CHECK(is_done);
  CHECK(log->find_missing_file().value_or("") == "");
}

} // namespace troupe::test::shortage
