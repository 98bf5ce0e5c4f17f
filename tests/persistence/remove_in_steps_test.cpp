// Background work frees a large file's blocks in steps, unless somebody could still read them.
#include "persistence/file_system.hpp"
#include "tests/persistence/failing_calls.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

namespace troupe::test::remove_in_steps_test {

namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

struct large_file {
  large_file() {
    REQUIRE(::mkdtemp(directory.data()) != nullptr);
    files->open(path(), open_mode::create)->write_at(0, content);
  }
  large_file(const large_file&) = delete;
  large_file& operator=(const large_file&) = delete;
  ~large_file() {
    leave_calls_alone();
    std::filesystem::remove_all(directory);
  }

  [[nodiscard]] std::string path() const { return directory + "/file"; }
  /// Returns the number of steps.
  [[nodiscard]] auto remove() const {
    note_calls();
    files->remove_in_steps(path());
    CHECK_FALSE(std::filesystem::exists(std::filesystem::symlink_status(path())));
    return std::ranges::count(noted_calls(), system_call::truncate);
  }

  std::string content = std::string(4 * mebibyte, 'x');
  std::string directory = (std::filesystem::temp_directory_path() / "troupe-test-XXXXXX").string();
  std::unique_ptr<file_system> files = real_file_system();
};

/// Counted from 1, as `fail_call` does.
std::size_t number_of_first(system_call which) {
  return static_cast<std::size_t>(std::ranges::find(noted_calls(), which) - noted_calls().begin()) + 1;
}

} // namespace

TEST_CASE("A large file shrinks step by step, after its name is durably gone") {
  CHECK_EQ(large_file{}.remove(), 3);
  CHECK_LT(number_of_first(system_call::unlink), number_of_first(system_call::sync_directory));
  CHECK_LT(number_of_first(system_call::sync_directory), number_of_first(system_call::truncate));
}

TEST_CASE("A huge file is removed in a bounded number of steps") {
  const large_file huge;
  std::filesystem::resize_file(huge.path(), 8192 * mebibyte);
  CHECK_EQ(huge.remove(), 255);
}

TEST_CASE("A removed file stays whole for its readers and under its other names") {
  const large_file large;
  const auto other = large.directory + "/other";
  SUBCASE("a reader") {
    const auto reader = large.files->open(large.path(), open_mode::read);
    CHECK_EQ(large.remove(), 0);
    CHECK_EQ(reader->size(), large.content.size());
  }
  SUBCASE("a hard link") {
    std::filesystem::create_hard_link(large.path(), other);
    CHECK_EQ(large.remove(), 0);
    CHECK((read_whole(*large.files, other) == large.content));
  }
  SUBCASE("the target of a symbolic link") {
    large.files->rename(large.path(), other);
    std::filesystem::create_symlink(other, large.path());
    CHECK_EQ(large.remove(), 0);
    CHECK((read_whole(*large.files, other) == large.content));
  }
}

TEST_CASE("A removal in steps fails only if the name is not durably gone") {
  REQUIRE_GT(large_file{}.remove(), 0);
  const auto calls = noted_calls();
  const auto synced = number_of_first(system_call::sync_directory) - 1;
  for (std::size_t at = 0; at < calls.size(); ++at) {
    const std::string call = name_of(calls[at]);
    CAPTURE(call);
    const large_file large;
    fail_call(at + 1, fault::io_error);
    if (at == 0 || at > synced) { // The first call opens the file.
      large.files->remove_in_steps(large.path());
      CHECK_FALSE(std::filesystem::exists(large.path()));
    } else {
      CHECK_THROWS_AS(large.files->remove_in_steps(large.path()), io_error);
    }
    CHECK(has_failed());
  }
}

} // namespace troupe::test::remove_in_steps_test
