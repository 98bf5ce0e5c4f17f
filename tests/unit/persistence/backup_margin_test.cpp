// A backup of a state on disk leaves room for that state.
#include "persistence/node_backup.hpp"
#include "stage/disk/simulated_disk.hpp"

#include <doctest/doctest.h>

namespace troupe::backup_margin_test {

TEST_CASE("A backup that keeps a margin throws before the volume is full, and leaves nothing") {
  simulated_disk disk{1};
  disk.make_directories("d");
  disk.limit_to(3 << 20);
  const std::string state(2 << 20, 's');
  CHECK_THROWS_AS(write_node_backup(disk, "d/backup", {}, *view_of(state), true), out_of_space);
  CHECK(disk.list("d").empty());
  write_node_backup(disk, "d/backup", {}, *view_of(state), false);
  CHECK(disk.size_of("d/backup") > state.size());
}

TEST_CASE("Two paths share a volume only if both exist on one file system") {
  const auto files = real_file_system();
  CHECK(files->share_volume("/proc", "/proc/self"));
  CHECK_FALSE(files->share_volume("/proc", "."));
  CHECK_FALSE(files->share_volume(".", "./no such file"));
}

} // namespace troupe::backup_margin_test
