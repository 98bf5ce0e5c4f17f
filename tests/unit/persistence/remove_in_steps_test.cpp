// Background work frees a large file's blocks in steps, unless somebody could still read them.
#include "persistence/file_system.hpp"
#include "persistence/segment_supply.hpp"
#include "persistence/snapshot_store.hpp"
#include "tests/unit/persistence/failing_calls.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>

namespace troupe::test::remove_in_steps_test {

namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

auto steps_so_far() {
  return std::ranges::count(noted_calls(), system_call::truncate);
}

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
    files->remove_in_steps(std::array{path()});
    CHECK_FALSE(std::filesystem::exists(std::filesystem::symlink_status(path())));
    return steps_so_far();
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

TEST_CASE("Retired segments go in steps, and many take no more steps than a huge one") {
  for (const std::uint32_t count : {1U, 64U, 300U}) {
    CAPTURE(count);
    const large_file other;
    for (std::uint32_t number = 1; number <= count; ++number) {
      const auto path = other.directory + "/" + segment_name(number);
      static_cast<void>(other.files->open(path, open_mode::create));
      std::filesystem::resize_file(path, 64 * mebibyte);
    }
    segment_supply supply{*other.files, other.directory, mebibyte, false}; // It reuses none of another size.
    note_calls();
    supply.retire(1, count + 1)();
    CHECK_EQ(steps_so_far(), count == 1 ? 63 : count == 64 ? 64 * 3 : 0);
    CHECK_EQ(other.files->list(other.directory).size(), 1);
  }
}

TEST_CASE("An outdated snapshot goes in steps") {
  const large_file old;
  old.files->rename(old.path(), old.directory + "/" + to_file_name({group_id{0}, {term_number{1}, log_index{5}}}));
  note_calls();
  snapshot_store{*old.files, old.directory, {}}.removal_below(group_id{0}, log_index{6})();
  CHECK_EQ(steps_so_far(), 3);
  CHECK(old.files->list(old.directory).empty());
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
  const std::vector calls(noted_calls().begin(), noted_calls().end()); // `fail_call` forgets them.
  const auto synced = number_of_first(system_call::sync_directory) - 1;
  for (std::size_t at = 0; at < calls.size(); ++at) {
    const std::string call = name_of(calls[at]);
    CAPTURE(call);
    const large_file large;
    fail_call(at + 1, fault::io_error);
    if (at == 0 || at > synced) { // The first call opens the file.
      large.files->remove_in_steps(std::array{large.path()});
      CHECK_FALSE(std::filesystem::exists(large.path()));
    } else {
      CHECK_THROWS_AS(large.files->remove_in_steps(std::array{large.path()}), io_error);
    }
    CHECK(has_failed());
  }
}

} // namespace troupe::test::remove_in_steps_test
