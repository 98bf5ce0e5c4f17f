// Snapshots and zeros reach the device in small steps. A step that fails is a failed sync.
#include "persistence/segment.hpp"
#include "persistence/snapshot_file.hpp"
#include "tests/unit/persistence/failing_calls.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

namespace troupe::test::write_back_test {

namespace {

constexpr std::size_t steps = 16;

struct background_work {
  background_work() { REQUIRE(::mkdtemp(directory.data()) != nullptr); }
  background_work(const background_work&) = delete;
  background_work& operator=(const background_work&) = delete;
  ~background_work() {
    leave_calls_alone();
    std::filesystem::remove_all(directory);
  }

  /// False if there is no room.
  [[nodiscard]] bool writes() const {
    try {
      const auto sink = create_snapshot_file(*files, path(), path() + ".tmp", {});
      sink->append(std::string(steps * file::write_back_bytes, 'x'));
      sink->finish();
      return true;
    } catch (const out_of_space&) {
      return false;
    }
  }
  [[nodiscard]] std::string path() const { return directory + "/file"; }

  std::string directory = (std::filesystem::temp_directory_path() / "troupe-test-XXXXXX").string();
  std::unique_ptr<file_system> files = real_file_system();
};

} // namespace

TEST_CASE("Snapshots are written back step by step, and no file is used if a step fails") {
  const background_work work;
  note_calls();
  REQUIRE(work.writes());
  const auto& calls = noted_calls();
  CHECK_GE(std::ranges::count(calls, system_call::write_back), steps - 2);
  const auto first = static_cast<std::size_t>(std::ranges::find(calls, system_call::write_back) - calls.begin()) + 1;
  work.files->remove(work.path());

  fail_call(first, fault::io_error); // That one only asks whether the system has the call.
  CHECK(work.writes());
  CHECK(has_failed());
  work.files->remove(work.path());

  fail_call(first + 1, fault::no_space);
  CHECK_FALSE(work.writes());
  CHECK(work.files->list(work.directory).empty());

  fail_call(first + 1, fault::io_error);
  CHECK_THROWS_AS(static_cast<void>(work.writes()), io_error);
  CHECK_FALSE(work.files->exists(work.path()));
}

} // namespace troupe::test::write_back_test
