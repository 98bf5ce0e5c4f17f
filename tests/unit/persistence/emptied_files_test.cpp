// A running log finds out when somebody empties or replaces one of its files, as logrotate does.
#include "tests/unit/persistence/real_directory.hpp"
#include "tests/unit/persistence/snapshots.hpp"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>

namespace troupe::test::emptied {

namespace {

constexpr std::size_t segment_bytes = 16'384;

/// A log of two segments and one snapshot, on the real file system.
struct running_log {
  running_log() {
    std::ofstream{place / "identity"} << "node 1";
    submit(log, {voting(g0, 1)});
    append(10'000);
    append(3000);
    append(5000);
    submit(log, {beginning(g0, 1, 1, 1)});
    run_chores(log);
    REQUIRE(missing() == "");
  }

  [[nodiscard]] log_options options() const {
    auto made = small_segments(segment_bytes);
    made.needed_files = {place / "identity"};
    return made;
  }

  void append(std::size_t bytes) { submit(log, {appending(g0, {batch(1, ++last, {std::string(bytes, 'x')})})}); }
  [[nodiscard]] std::string missing() { return log.find_missing_file().value_or(""); }
  [[nodiscard]] std::string segment(std::uint32_t number) const { return place / ("log/" + segment_name(number)); }
  [[nodiscard]] bool read_waits(std::uint64_t index) {
    return !if_room(log.plan_read({g0, log_index{index}, log_index{index}, segment_bytes}));
  }

  /// Gives the name to a true copy.
  void replace(const std::string& path) const {
    std::filesystem::copy_file(path, place / "copy");
    std::filesystem::rename(place / "copy", path);
  }

  real_directory place;
  std::unique_ptr<file_system> files = real_file_system();
  log_storage log{*files, place / "log", options()};
  std::uint64_t last = 0;
};

} // namespace

TEST_CASE("emptied files: each file that a start needs counts as missing") {
  for (const auto& name : {"log/" + segment_name(1), "log/" + segment_name(2), std::string{"log/votes"},
                           std::string{"log/hint"}, std::string{"identity"}}) {
    running_log one;
    std::filesystem::resize_file(one.place / name, 0);
    CHECK(one.missing() == one.place / name);
  }
}

TEST_CASE("emptied files: a copy cannot replace a file that the log writes to, but any other") {
  for (const auto& name : {"log/" + segment_name(2), std::string{"log/votes"}, std::string{"log/hint"}}) {
    running_log one;
    one.replace(one.segment(1));
    CHECK(one.missing() == "");
    one.replace(one.place / name);
    CHECK(one.missing() == one.place / name);
  }
}

TEST_CASE_FIXTURE(running_log, "emptied files: later writes do not hide it, and reads wait") {
  std::filesystem::resize_file(segment(2), 0);
  append(9000);
  REQUIRE(std::filesystem::file_size(segment(2)) == segment_bytes);
  SUBCASE("in the last segment") {}
  SUBCASE("after the log has left that segment") {
    append(9000);
  }
  CHECK(missing() == segment(2));
  CHECK(read_waits(3));
  std::filesystem::resize_file(segment(1), 0);
  CHECK(read_waits(2));
}

TEST_CASE_FIXTURE(running_log, "emptied files: a snapshot counts as deleted") {
  std::filesystem::resize_file(place / snapshot_path(0, 1).substr(2), 0);
  CHECK(missing() == place / "log/snapshots/00000000-*.snap");
  CHECK_THROWS_AS(content_of(log, 0, 1), deleted_snapshot);
}

TEST_CASE_FIXTURE(running_log, "emptied files: the spare still makes a whole segment") {
  std::filesystem::resize_file(place / "log/spare", 0);
  append(9000);
  append(3000);
  CHECK(std::filesystem::file_size(segment(3)) == segment_bytes);
  CHECK(missing() == "");
}

} // namespace troupe::test::emptied
