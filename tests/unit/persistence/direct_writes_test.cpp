// The log is written in whole blocks, past the page cache.
#include "persistence/block_appender.hpp"
#include "tests/unit/persistence/failing_calls.hpp"
#include "tests/unit/persistence/snapshots.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <future>

namespace troupe::test {

namespace {

/// A log on the disk of the temporary directory.
struct log_on_real_disk {
  log_on_real_disk() {
    REQUIRE(::mkdtemp(directory.data()) != nullptr);
    options.on_cached_writes = [this] { ++fallbacks; };
    log.emplace(*files, directory, options);
    submit(*log, {voting(g0, 1)});
    add();
  }
  log_on_real_disk(const log_on_real_disk&) = delete;
  log_on_real_disk& operator=(const log_on_real_disk&) = delete;
  ~log_on_real_disk() {
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
  }

  void add() {
    const auto index = written.size() + 1;
    written.push_back({1, noise(index, index * 131 % 900)});
    submit(*log, {appending(g0, {batch(1, index, {written.back().content})})});
  }

  std::string directory = std::filesystem::temp_directory_path() / "troupe-direct-XXXXXX";
  std::unique_ptr<file_system> files = real_file_system();
  log_options options = small_segments(std::size_t{1} << 20);
  std::optional<log_storage> log;
  std::vector<model_entry> written;
  int fallbacks = 0;
};

} // namespace

TEST_CASE("direct writes: appends of any size are durable after one sync") {
  constexpr auto most = block_appender::most_bytes;
  for (const std::size_t size : {1UL, 4096UL - 3, 4096UL, 10'000UL, most - 3, most, 2 * most + 7})
    for (const bool has_earlier_write : {false, true}) {
      INFO(size, " bytes, after an earlier write: ", has_earlier_write);
      simulated_disk disk{1};
      std::string expected = "old";
      replace_durably(disk, "file", expected + std::string(3 * most - 3, '\0'));
      block_appender appender{disk.open("file", open_mode::update), expected.size()};
      const auto syncs_before = disk.count().syncs;
      const auto append = [&](std::string_view bytes) {
        appender.append(std::array{bytes.substr(0, 1), bytes.substr(1)});
        expected += bytes;
      };
      if (has_earlier_write)
        append(std::string(5000, 'e'));
      append(noise(size, size));
      appender.sync();
      CHECK(disk.count().syncs == syncs_before + 1);
      disk.crash_losing_all();
      expected.resize(3 * most);
      CHECK((disk.contents("file") == expected));
    }
}

TEST_CASE("direct writes: a short write, a full disk and a refusal lose nothing, and a fallback is reported once") {
  for (const auto what : {fault::cut_short, fault::no_space, fault::interrupted, fault::refused}) {
    INFO(std::string{name_of(what)});
    log_on_real_disk on;
    if (on.fallbacks > 0) {
      MESSAGE("skipped: this test needs a temporary directory with direct writes");
      return;
    }
    fail_call(1, what);
    on.add();
    REQUIRE(has_failed());
    CHECK(on.log->is_holding() == (what == fault::no_space));
    run_chores(*on.log);
    on.add();
    if (what != fault::cut_short) // There it depends on the sector size.
      CHECK(on.fallbacks == (what == fault::refused ? 1 : 0));
    on.log.emplace(*on.files, on.directory, on.options);
    CHECK(contents(*on.log, 0).entries == on.written);
  }
}

TEST_CASE("direct writes: cached reads of the open segment see each entry, while the next goes into the same block") {
  log_on_real_disk on;
  for (std::uint64_t index = 1; index <= 500; ++index) {
    auto read = std::async(std::launch::async, on.log->plan_read({g0, log_index{index}, log_index{index}, 4096}));
    on.add();
    const auto batches = read.get();
    REQUIRE((*batches.at(0).begin()).content == on.written[index - 1].content);
  }
}

TEST_CASE("heavy load: no zeros are written while syncs are large, and the reserve stays") {
  constexpr std::uint64_t size = std::uint64_t{2} << 20;
  simulated_disk disk{1};
  log_storage log{disk, "d/log", small_segments(size)};
  submit(log, {voting(g0, 1)});
  run_chores(log);
  std::uint64_t index = 0;
  const auto bytes_for = [&](int entries, std::size_t each) {
    const auto before = disk.count().written_bytes;
    for (; entries > 0; --entries) {
      submit(log, {appending(g0, {batch(1, ++index, {std::string(each, 'x')})})});
      if (index % 20 == 0)
        submit(log, {beginning(g0, 1, index - 1, index - 1)});
      run_chores(log);
    }
    return disk.count().written_bytes - before;
  };
  CHECK(bytes_for(80, size / 16) < 5 * size + size / 2);
  CHECK(disk.exists("d/log/reserve"));
  CHECK_FALSE(disk.exists("d/log/spare"));
  bytes_for(40, 100);
  CHECK(holds_only_zeros(disk, "d/log/spare"));
  disk.crash();
  log_storage again{disk, "d/log", small_segments(size)};
  CHECK(contents(again, 0).last() == index);
}

TEST_CASE("heavy load: a log has ample space only while its disk has") {
  simulated_disk disk{1};
  CHECK_FALSE(log_storage(disk, "d/other", small_segments()).has_ample_space());
  auto options = small_segments();
  options.ample_bytes = 100'000;
  log_storage log{disk, "d/log", options};
  CHECK(log.has_ample_space());
  disk.limit_to(disk.used_bytes() + 100'000);
  submit(log, {voting(g0, 1), appending(g0, {batch(1, 1, {std::string(5000, 'x')})})});
  CHECK_FALSE(log.has_ample_space());
}

} // namespace troupe::test
