// A running log finds out when somebody deletes a file that its next start needs.
#include "tests/unit/persistence/operations.hpp"
#include "tests/unit/persistence/snapshots.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>

namespace troupe::test {

TEST_CASE("deleted files: compaction raises no alarm, and each deletion that stops a start does") {
  int alarms = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed ", seed);
    simulated_disk disk{seed};
    operations all{seed};
    ledger acknowledged;
    log_storage log{disk, "d/log", small_segments()};
    for (int step = 0; step < 80; ++step) {
      all.next(log, acknowledged);
      REQUIRE(log.find_missing_file().value_or("") == "");
    }
    for (const std::string directory : {"d/log", "d/log/snapshots"})
      for (auto path : disk.list(directory)) {
        if (path == "snapshots")
          continue;
        path.insert(0, directory + "/");
        INFO(path);
        disk.rename(path, "d/aside");
        if (const auto missing = log.find_missing_file()) {
          ++alarms;
          CHECK(path.starts_with(missing->substr(0, missing->find('*'))));
        } else {
          const auto copy = disk.clone();
          log_storage again{*copy, "d/log", small_segments()};
          CHECK(again.groups().size() == log.groups().size());
        }
        disk.rename("d/aside", path);
      }
  }
  CHECK(alarms >= 30);
}

TEST_CASE("deleted files: a read of one may wait, unless the log has outgrown that snapshot") {
  simulated_disk disk{1};
  log_storage log{disk, "d/log", small_segments()};
  submit(log, {voting(g0, 1), appending(g0, {batch(1, 1, {"a", "b", "c"})})});
  save(log, 0, mark_at(2), "state");
  submit(log, {beginning(g0, 1, 2, 2)});
  disk.remove(snapshot_path(0, 2));
  CHECK(log.find_missing_file().value_or("") == "d/log/snapshots/00000000-*.snap");
  CHECK_THROWS_AS(content_of(log, 0, 2), deleted_snapshot);
  try {
    content_of(log, 0, 1);
    FAIL("there is no such snapshot");
  } catch (const storage_error& failure) {
    CHECK(dynamic_cast<const deleted_snapshot*>(&failure) == nullptr);
  }
  disk.remove("d/log/" + segment_name(1));
  CHECK_FALSE(if_room(log.plan_read({g0, log_index{3}, log_index{3}, 4096})));
}

TEST_CASE("deleted files: a deleted draft fails its snapshot, and is no full disk") {
  simulated_disk disk{1};
  log_storage log{disk, "d/log", small_segments()};
  const auto sink = log.plan_snapshot(g0, mark_at(1))();
  disk.remove("d/log/snapshots/" + disk.list("d/log/snapshots").at(0));
  try {
    sink->finish();
    FAIL("the draft is gone");
  } catch (const out_of_space& failure) {
    CHECK(failure.cause == disk_fault::none);
  }
  CHECK_FALSE(log.find_missing_file());
}

} // namespace troupe::test
