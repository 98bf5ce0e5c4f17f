// Any call may meet a full disk, also one that writes no bytes.
#include "persistence/replica_directory.hpp"
#include "tests/unit/persistence/operations.hpp"

#include <doctest/doctest.h>

#include <cerrno>

namespace troupe::test {

namespace {

/// Fails every change and every creation for which `fails` is true.
simulated_disk::hook without_space(simulated_disk& disk, const std::function<bool(const std::string& path)>& fails) {
  return [&disk, fails](const simulated_disk::call& each) {
    const bool creates = each.what == simulated_disk::operation::open && !disk.exists(each.path);
    return (each.is_change || creates) && fails(each.path) ? std::optional{ENOSPC} : std::nullopt;
  };
}

} // namespace

TEST_CASE("no space: whichever calls fail, the log goes on and keeps what it has acknowledged") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    simulated_disk disk{seed};
    operations all{seed};
    ledger acknowledged;
    std::mt19937_64 random{seed};
    log_storage log{disk, "d/log", small_segments()};
    disk.on_call(without_space(disk, [&](const std::string& file) {
      return (file.ends_with(".snap") || file.find("/snapshots") == std::string::npos) && random() % 10 == 0;
    }));
    for (int step = 0; step < 60; ++step) {
      INFO("seed ", seed, ", step ", step);
      all.next(log, acknowledged);
      const auto copy = disk.clone();
      copy->reseed(random());
      step % 2 == 0 ? copy->crash() : copy->crash_losing_all();
      log_storage again{*copy, "d/log", small_segments()};
      REQUIRE(acknowledged.objection(again) == "");
    }
  }
}

// ZFS copies on write, and stores no zeros. So overwriting needs space, and deleting spare or reserve frees none.
TEST_CASE("no space: where every write needs some, as on ZFS, entries, votes and starts wait, and nothing is lost") {
  using operation = simulated_disk::operation;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    simulated_disk disk{seed};
    history writes{seed, operations::groups, 500};
    ledger acknowledged;
    log_storage log{disk, "d/log", small_segments()};
    const auto fill_after = [](simulated_disk& which, std::uint64_t changes) {
      which.on_call([full_from = which.changes() + changes](const simulated_disk::call& each) {
        const bool needs_space = each.what == operation::write || each.what == operation::sync;
        return needs_space && each.change > full_from ? std::optional{ENOSPC} : std::nullopt;
      });
    };
    fill_after(disk, seed);
    for (int step = 0; !acknowledged.is_waiting(); ++step) {
      REQUIRE(step < 500);
      run_chores(log);
      auto next = writes.next();
      try {
        acknowledged.submit(log, next);
      } catch (const out_of_space&) { // The snapshot that these writes rely on gets its space first.
        disk.on_call({});
        acknowledged.submit(log, next);
        fill_after(disk, 0);
      }
    }
    run_chores(log);
    REQUIRE(acknowledged.is_waiting());
    CHECK(log.is_full());

    const auto copy = disk.clone();
    seed % 2 == 0 ? copy->crash() : copy->end_processes();
    fill_after(*copy, 0);
    CHECK_FALSE(if_room([&] { const log_storage refused{*copy, "d/log", small_segments()}; }));
    copy->on_call({});
    log_storage restarted{*copy, "d/log", small_segments()};
    REQUIRE(acknowledged.objection(restarted) == "");

    disk.on_call({});
    run_chores(log);
    CHECK_FALSE(acknowledged.is_waiting());
    CHECK_FALSE(log.is_full());
    const auto later = disk.clone();
    later->crash_losing_all();
    log_storage again{*later, "d/log", small_segments()};
    REQUIRE(acknowledged.objection(again) == "");
  }
}

TEST_CASE("no space: the log goes on and leaves nothing behind, even if files that exist cannot be opened") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    simulated_disk disk{seed};
    operations all{seed};
    ledger acknowledged;
    std::mt19937_64 random{seed};
    log_storage log{disk, "d/log", small_segments()};
    disk.on_call([&](const simulated_disk::call& each) {
      const bool may_fail =
          each.what == simulated_disk::operation::open && each.path.find("/snapshots") == std::string::npos;
      return may_fail && random() % 4 == 0 ? std::optional{ENOSPC} : std::nullopt;
    });
    for (int step = 0; step < 200; ++step)
      all.next(log, acknowledged);
    CHECK(std::ranges::none_of(disk.list("d/log"), is_leftover));
    const auto copy = disk.clone();
    copy->crash();
    log_storage again{*copy, "d/log", small_segments()};
    REQUIRE(acknowledged.objection(again) == "");
  }
}

TEST_CASE("no space: each call that a snapshot needs fails as out_of_space") {
  int failing = 0;
  for (bool is_written = false; !is_written;) {
    int left = ++failing;
    simulated_disk disk{1};
    log_storage log{disk, "d/log", small_segments()};
    disk.on_call(without_space(disk, [&](const std::string&) { return --left == 0; }));
    try {
      save(log, 0, mark_at(1), "state");
      is_written = true;
    } catch (const out_of_space&) {
      save(log, 0, mark_at(1), "state");
    }
    CHECK(disk.list("d/log/snapshots").size() == 1);
  }
  CHECK(failing == 8); // Create, three writes, sync, rename, and the directory's sync.
}

TEST_CASE("no space: the next snapshot removes a draft that could not be removed, and none that is in use") {
  simulated_disk disk{1};
  log_storage log{disk, "d/log", small_segments()};
  const auto earlier = log.plan_snapshot(g0, mark_at(1))();
  auto abandoned = log.plan_snapshot(g0, mark_at(2))();
  disk.on_call(without_space(disk, [](const std::string&) { return true; }));
  abandoned.reset();
  disk.on_call({});
  REQUIRE(disk.list("d/log/snapshots").size() == 2);
  const auto next = log.plan_snapshot(g0, mark_at(3));
  const auto later = log.plan_snapshot(g0, mark_at(4))();
  save(next, "state");
  earlier->finish();
  later->finish();
  CHECK(disk.list("d/log/snapshots").size() == 3);
}

TEST_CASE("no space: segments leave the log although no file can be renamed") {
  simulated_disk disk{1};
  log_storage log{disk, "d/log", small_segments()};
  submit(log, {voting(g0, 1)});
  for (std::uint64_t index = 1; index <= 4; ++index)
    submit(log, {appending(g0, {batch(1, index, {std::string(3000, 'x')})})});
  submit(log, {beginning(g0, 1, 3)});
  disk.on_call([](const simulated_disk::call& each) {
    return each.what == simulated_disk::operation::rename ? std::optional{ENOSPC} : std::nullopt;
  });
  run_chores(log);
  CHECK(disk.list("d/log") == std::vector<std::string>{segment_name(4), "hint", "snapshots", "votes"});
}

TEST_CASE("no space: a replica is created in the end, whichever calls have failed before") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    simulated_disk disk{seed};
    replica_directory replicas{disk, "d", small_segments()};
    disk.on_call(without_space(
        disk, [random = std::mt19937_64{seed}](const std::string&) mutable { return random() % 12 == 0; }));
    while (replicas.list().replicas.empty())
      unless_full([&] { static_cast<void>(replicas.create(g1, {{peer_id{1}}})); });
    disk.crash();
    CHECK(replica_directory(disk, "d", small_segments()).open(g1));
  }
}

TEST_CASE("no space: a replica that was not created leaves nothing behind, whichever calls have failed") {
  bool is_created = false;
  for (int first = 0; !is_created; ++first) {
    for (int second = first; second < first + 12; ++second) {
      INFO("calls ", first, " and ", second);
      simulated_disk disk{1};
      replica_directory replicas{disk, "d", small_segments()};
      int call = -1;
      disk.on_call(without_space(disk, [&](const std::string&) { return ++call == first || call == second; }));
      if (if_room([&] { static_cast<void>(replicas.create(g1, {{peer_id{1}}})); })) {
        is_created = call < first;
        continue;
      }
      disk.on_call({});
      replicas.finish_removals();
      CHECK_FALSE(disk.exists("d/groups/1"));
      disk.crash_losing_all();
      CHECK(replica_directory::read_list(disk, "d") == replica_list{});
    }
  }
}

TEST_CASE("no space: a replica is deleted from a disk without a free byte, whichever call fails once") {
  for (int failing = 0; failing < 20; ++failing) {
    CAPTURE(failing);
    simulated_disk disk{1};
    replica_directory replicas{disk, "d", small_segments()};
    REQUIRE(replicas.create(g1, {{peer_id{1}}})); // It has no reserve.
    disk.limit_to(disk.used_bytes());
    disk.on_call(without_space(disk, [left = failing](const std::string&) mutable { return --left == 0; }));
    if (!if_room([&] { replicas.remove(g1); }))
      replicas.list().replicas.contains(g1) ? replicas.remove(g1) : replicas.finish_removals();
    CHECK(disk.list("d/groups") == std::vector<std::string>{"list"});
  }
}

} // namespace troupe::test
