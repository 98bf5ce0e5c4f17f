// Segments that are longer than what is read at a time.
#include "bad_sectors.hpp"
#include "persistence/readable_part.hpp"
#include "support.hpp"
#include "tests/unit/persistence/support.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace troupe::test {

namespace {

constexpr std::size_t long_segment_bytes = std::size_t{2} << 20;
constexpr std::size_t part_bytes = std::size_t{256} << 10;

/// Runs of zeros and of other bytes, some of them longer than a part.
std::string random_bytes(std::mt19937_64& random, std::size_t size) {
  std::string bytes;
  while (bytes.size() < size) {
    const auto run = std::size_t{1} << random() % 20;
    bytes.append(run, random() % 2 == 0 ? '\0' : static_cast<char>(random()));
  }
  bytes.resize(size);
  return bytes;
}

/// A log of one long segment: records of 1 byte to 600 KiB, the last of them not synced.
struct long_log {
  simulated_disk disk{1};
  std::size_t last_begins = 0;
  std::size_t last_ends = 0;

  long_log() {
    log_storage log{disk, "d/log", small_segments(long_segment_bytes)};
    log.submit({voting(group_id{0}, 1, 1)}, [] {});
    std::uint64_t index = 0;
    for (const std::size_t size : {1, 300'000, 100, 600'000, 5000, 70'000})
      log.submit({appending(group_id{0}, {batch(1, ++index, {std::string(size, 'a')})})}, [] {});
    last_begins = used();
    log.write({appending(group_id{0}, {batch(1, ++index, {std::string(400'000, 'z')})})});
    last_ends = used();
  }

  [[nodiscard]] std::size_t used() const { return disk.contents(segment_1).find_last_not_of('\0') + 1; }
  [[nodiscard]] recovered_log read(file_system& files) const { return read_whole_log(files, "d/log", owner); }
};

/// What a start is refused for.
std::string refusal_of(const long_log& log, file_system& files) {
  try {
    static_cast<void>(log.read(files));
    return "nothing";
  } catch (const storage_error& error) {
    return error.reason();
  }
}

} // namespace

TEST_CASE("a file read a part at a time has the bytes that it has as a whole, up to the first bad block") {
  std::mt19937_64 random{7};
  for (int round = 0; round < 40; ++round) {
    simulated_disk disk{1};
    bad_sectors files{disk};
    const auto bytes = random_bytes(random, random() % (5 * part_bytes));
    disk.open("f", open_mode::create)->write_at(0, bytes);
    if (round % 2 == 1 && !bytes.empty())
      files.lose("f", random() % bytes.size());
    const auto whole = read_readable(files, "f");
    readable_file file{files, "f"};
    CHECK(file.size_bytes() == whole.size_bytes);
    for (std::size_t at = 0; at < whole.bytes.size(); at += random() % part_bytes) {
      const auto length = random() % 8 == 0 ? random() % (2 * part_bytes) : random() % 100;
      REQUIRE(file.at(at, length) == std::string_view{whole.bytes}.substr(at, length));
      if (random() % 8 == 0)
        REQUIRE(file.is_zero_from(at) == is_zero(std::string_view{whole.bytes}.substr(at)));
    }
    const auto last = whole.bytes.find_last_not_of('\0');
    CHECK(file.used_up_to(0) == (last == std::string::npos ? 0 : last + 1));
    CHECK(file.unreadable_at() == whole.unreadable_at);
  }
}

TEST_CASE("P2: a record of several parts, torn anywhere, is undone") {
  long_log log;
  const auto whole = log.read(log.disk);
  CHECK(whole.report.records == 7);
  CHECK(whole.unproven.offset == log.last_begins);
  CHECK(whole.unproven.bytes == log.disk.contents(segment_1).substr(log.last_begins, log.last_ends - log.last_begins));
  for (const auto kept : {std::size_t{1}, std::size_t{71}, std::size_t{72}, part_bytes, part_bytes + 5000}) {
    CAPTURE(kept);
    const auto at = log.last_begins + kept;
    log.disk.corrupt(segment_1, at, std::string(log.last_ends - at, '\0'));
    const auto found = log.read(log.disk);
    REQUIRE(found.report.cut);
    CHECK(found.report.cut->offset == log.last_begins);
    CHECK(found.report.cut->bytes == kept);
    CHECK(found.report.records == 6);
    log.disk.corrupt(segment_1, log.last_begins, whole.unproven.bytes);
  }
}

TEST_CASE("P3: a bit anywhere behind the log's end is noticed, however far behind") {
  long_log log;
  for (const auto at : {log.last_ends + 100, log.last_ends + part_bytes, long_segment_bytes - 1}) {
    CAPTURE(at);
    log.disk.corrupt(segment_1, at, "\1");
    const auto found = log.read(log.disk);
    REQUIRE(found.report.cut);
    CHECK(found.report.cut->offset == log.last_ends);
    CHECK(found.report.cut->bytes == at + 1 - log.last_ends);
    log.disk.corrupt(segment_1, at, std::string(1, '\0'));
  }
  bad_sectors files{log.disk};
  files.lose(segment_1, long_segment_bytes - 1);
  CHECK(
      refusal_of(log, files)
          .starts_with("suspect: the device cannot read it from offset " + std::to_string(long_segment_bytes - 4096)));
}

TEST_CASE("P3: a record far behind a bad one proves that it was durable") {
  long_log log;
  log.disk.corrupt(segment_1, segment_header_bytes + 200, "\1"); // In the second record, of 300,000 bytes.
  CHECK(refusal_of(log, log.disk).starts_with("damaged: the entries do not match their checksum"));
}

} // namespace troupe::test
