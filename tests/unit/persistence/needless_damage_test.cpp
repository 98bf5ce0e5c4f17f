// Damage to data that a start does not need costs nothing. All other damage is still refused.
#include "persistence/data_directory.hpp"
#include "persistence/loss.hpp"
#include "tests/unit/persistence/bad_sectors.hpp"
#include "tests/unit/persistence/snapshots.hpp"

#include <cerrno>
#include <doctest/doctest.h>

namespace troupe::test {

namespace {

/// Entries 1 to 100 in several segments, with snapshots at 10 and 60. The log begins after entry 10.
class log_with_snapshots {
public:
  static constexpr std::size_t bytes_of_segment = 16384;

  log_with_snapshots() {
    log_storage log{disk_, "d/log", small_segments(bytes_of_segment)};
    submit(log, {voting(g0, 1, 1)});
    for (std::uint64_t index = 1; index <= 100; ++index) {
      submit(log, {appending(g0, {batch(1, index, {text_of(index)})})});
      if (index == 30)
        submit(log, {beginning(g0, 1, 10, 10)});
    }
    save(log, 0, mark_at(60), "sixty");
  }

  static std::string text_of(std::uint64_t index) { return "<" + std::to_string(index) + ">" + std::string(500, 'x'); }

  /// Returns the segment and the offset of an entry's text.
  [[nodiscard]] std::pair<std::uint32_t, std::uint64_t> find(std::uint64_t index) const {
    for (std::uint32_t number = 1;; ++number)
      if (const auto at = disk_.contents(path(number)).find(text_of(index)); at != std::string::npos)
        return {number, at};
  }

  [[nodiscard]] std::unique_ptr<simulated_disk> copy() const { return disk_.clone(); }

  /// Starts twice, with a write, chores and a power failure after each start.
  static void require_all_entries(simulated_disk& disk, bool may_lose) {
    auto options = small_segments(bytes_of_segment);
    options.may_lose = may_lose;
    for (std::uint64_t last = 100; last <= 101; ++last) {
      log_storage log{disk, "d/log", options};
      const auto found = contents(log, 0);
      REQUIRE(found.vote == hard_state{term_number{1}, peer_id{1}});
      REQUIRE(found.start.before.index <= log_index{60});
      REQUIRE(found.last() == last);
      for (auto index = found.start.before.index.value(); const auto& each : found.entries)
        REQUIRE(each.content == text_of(++index));
      REQUIRE(content_of(log, 0, 60) == "sixty");
      submit(log, {appending(g0, {batch(1, last + 1, {text_of(last + 1)})})});
      run_chores(log);
      disk.crash();
    }
  }

private:
  simulated_disk disk_{1};
};

void flip_bit_at(simulated_disk& disk, const std::string& file, std::uint64_t at) {
  disk.corrupt(file, at, std::string(1, static_cast<char>(disk.contents(file).at(at) ^ 4)));
}

using operation = simulated_disk::operation;

/// Fails that operation on a file with EIO, until the file loses its name.
void fail_on(simulated_disk& disk, operation failing, const std::string& file) {
  REQUIRE(disk.exists(file));
  disk.on_call([failing, file, is_gone = false](const simulated_disk::call& each) mutable {
    is_gone = is_gone || (each.path == file && (each.what == operation::remove || each.what == operation::rename));
    return each.path == file && each.what == failing && !is_gone ? std::optional{EIO} : std::nullopt;
  });
}

} // namespace

TEST_CASE("needless damage: a flipped bit anywhere before the newest snapshot loses no entry and no vote") {
  const log_with_snapshots sound;
  const auto end = sound.find(60);
  for (std::uint32_t number = 1; number <= end.first; ++number)
    for (std::uint64_t at = 0; at < (number < end.first ? 16384 : end.second + 500); at += 67) {
      INFO("segment ", number, ", offset ", at);
      const auto disk = sound.copy();
      flip_bit_at(*disk, path(number), at);
      log_with_snapshots::require_all_entries(*disk, at % 2 == 0);
    }
}

TEST_CASE("needless damage: a segment's first record replaces its header, also after the newest snapshot") {
  const log_with_snapshots sound;
  const auto last = sound.find(100).first;
  for (unsigned headers = 1; headers < 1U << last; ++headers) {
    CAPTURE(headers);
    const auto disk = sound.copy();
    for (std::uint32_t number = 1; number <= last; ++number)
      if ((headers >> (number - 1) & 1U) != 0)
        flip_bit_at(*disk, path(number), std::size_t{7} * headers % segment_header_bytes);
    CHECK(read_whole_log(*disk, "d/log", owner).report.skipped);
    log_with_snapshots::require_all_entries(*disk, headers % 2 == 0);
    CHECK_FALSE(read_whole_log(*disk, "d/log", owner).report.skipped);
  }
}

TEST_CASE("needless damage: any unreadable blocks before the newest snapshot lose nothing") {
  const log_with_snapshots sound;
  REQUIRE(sound.find(60).first == 3);
  for (unsigned blocks = 1; blocks < 256; ++blocks) {
    CAPTURE(blocks);
    const auto disk = sound.copy();
    for (unsigned block = 0; block < 8; ++block)
      if ((blocks >> block & 1U) != 0)
        disk->make_unreadable(path(1 + block / 4), std::uint64_t{block} % 4 * 4096);
    log_with_snapshots::require_all_entries(*disk, false);
  }
}

TEST_CASE("needless damage: a record that no sound snapshot replaces is refused, and named") {
  const log_with_snapshots sound;
  for (const std::uint64_t before_text : {0, 40}) { // In the payload, and in the header.
    const auto refused_file = [&](const std::vector<std::uint64_t>& entries, const auto& change) -> std::string {
      const auto disk = sound.copy();
      change(*disk);
      for (const auto index : entries)
        flip_bit_at(*disk, path(sound.find(index).first), sound.find(index).second - before_text);
      try {
        const log_storage log{*disk, "d/log", small_segments()};
        return "none";
      } catch (const storage_error& refused) {
        return refused.file();
      }
    };
    const auto nothing = [](simulated_disk&) {};
    CHECK(refused_file({20, 60}, nothing) == "none");
    CHECK(refused_file({61}, nothing) == path(3));
    CHECK(refused_file({20, 100}, nothing) == path(sound.find(100).first));
    CHECK(refused_file({20}, [](simulated_disk& disk) { flip_bit_at(disk, snapshot_path(0, 60), 530); }) == path(1));
    const auto receive_conflicting_snapshot = [](simulated_disk& disk) {
      log_storage log{disk, "d/log", small_segments()};
      submit(log, {voting(g0, 2)});
      save(log, 0, mark_at(70, 2), "of another leader");
    };
    CHECK(refused_file({70}, receive_conflicting_snapshot) == path(3));
  }
}

TEST_CASE("needless damage: beside it, a log is cut only at the damage that matters, wherever that start crashes") {
  const log_with_snapshots sound;
  auto options = small_segments(log_with_snapshots::bytes_of_segment);
  options.may_lose = true;
  REQUIRE(sound.find(54).first == sound.find(75).first);
  for (const auto damaged : {std::array{20U, 75U}, {20U, 100U}, {54U, 75U}})
    for (const auto before_text : {0U, 40U, 4096U}) // In the payload, in the header, and as an unreadable block.
      for (int failing = 1, calls = 1; failing <= calls; ++failing) {
        const auto [needless, needed] = damaged;
        INFO("entries ", damaged[0], " and ", damaged[1], ", ", before_text, " bytes before the text, call ", failing);
        const auto disk = sound.copy();
        flip_bit_at(*disk, path(sound.find(needed).first), sound.find(needed).second);
        if (const auto place = sound.find(needless); before_text == 4096)
          disk->make_unreadable(path(place.first), place.second / 4096 * 4096);
        else
          flip_bit_at(*disk, path(place.first), place.second - before_text);
        calls = 0;
        disk->on_call([&](const simulated_disk::call& each) {
          return each.what != simulated_disk::operation::read && ++calls >= failing ? std::optional{EROFS}
                                                                                    : std::nullopt;
        });
        try {
          const log_storage cut_short{*disk, "d/log", options};
        } catch (const io_error&) {
          calls = failing + 1;
        }
        disk->on_call({});
        for (int start = 0; start < 2; ++start) {
          disk->crash();
          log_storage log{*disk, "d/log", options};
          const auto found = contents(log, 0);
          REQUIRE(found.last() == needed - 1);
          REQUIRE(found.entries.back().content == log_with_snapshots::text_of(needed - 1));
          REQUIRE(found.vote != hard_state{term_number{1}, peer_id{1}}); // It notes the loss.
          REQUIRE((start == 0 || !log.report().lost));
        }
      }
}

TEST_CASE("needless damage: a segment with a bad sector is not reused") {
  const auto disk = log_with_snapshots{}.copy();
  bad_sectors device{*disk};
  device.lose(path(1), 8192);
  log_storage log{device, "d/log", small_segments(log_with_snapshots::bytes_of_segment)};
  submit(log, {beginning(g0, 1, 90)});
  run_chores(log);
  REQUIRE_FALSE(disk->exists(path(1)));
  for (const auto& name : disk->list("d/log"))
    CHECK_FALSE_MESSAGE(device.has("d/log/" + name), name);
}

TEST_CASE("needless damage: it stays needless when a new leader replaces the entries after the snapshot") {
  const log_with_snapshots sound;
  const auto disk = sound.copy();
  flip_bit_at(*disk, path(sound.find(60).first), sound.find(60).second - 40);
  {
    log_storage log{*disk, "d/log", small_segments()};
    CHECK(log.report().skipped);
    submit(log, {voting(g0, 2), {g0, std::nullopt, log_index{61}, {batch(2, 61, {"new"})}}});
  }
  log_storage log{*disk, "d/log", small_segments()};
  CHECK(contents(log, 0).entries == std::vector<model_entry>{{2, "new"}});
}

TEST_CASE("needless damage: a record of unknown content may be the last of an idle group") {
  simulated_disk disk{1};
  {
    log_storage log{disk, "d/log", small_segments()};
    submit(log,
           {voting(g0, 1), voting(g1, 1), appending(g1, {batch(1, 1, {"a"})}), appending(g0, {batch(1, 1, {"b"})})});
    save(log, 0, mark_at(1), "b");
  }
  flip_bit_at(disk, segment_1, segment_header_bytes + 12);
  CHECK_THROWS_AS(log_storage(disk, "d/log", small_segments()), storage_error);
}

TEST_CASE("needless damage: one unreadable copy of the votes or the hint is replaced, and two are refused") {
  const log_with_snapshots sound;
  for (const auto& [file, at, twin] : {std::tuple{"d/log/hint", 0U, 4096U},
                                       {"d/log/hint", 4096U, 0U},
                                       {"d/log/votes", 0U, 8192U}, // Both copies together replace the header.
                                       {"d/log/votes", 4096U, 8192U},
                                       {"d/log/votes", 8192U, 4096U}}) {
    const auto disk = sound.copy();
    disk->make_unreadable(file, at);
    const auto worse = disk->clone();
    log_with_snapshots::require_all_entries(*disk, false);
    const auto healed = read_whole(*disk, file);
    CHECK(healed.size() >= 8192);
    worse->make_unreadable(file, twin);
    CHECK_THROWS_AS(log_storage(*worse, "d/log", small_segments()), storage_error);
  }
}

TEST_CASE("needless damage: a file that cannot be opened or synced stops no start") {
  const auto sound = log_with_snapshots{}.copy();
  auto options = small_segments(log_with_snapshots::bytes_of_segment);
  options.prewrite = true;
  {
    log_storage log{*sound, "d/log", options};
    run_chores(log);
  }
  for (const auto& file : {path(1), path(2), snapshot_path(0, 10), spare_path("d/log"), reserve_path("d/log")})
    for (const auto failing : {operation::open, operation::sync}) {
      INFO(file, ", operation ", static_cast<int>(failing));
      const auto disk = sound->clone();
      fail_on(*disk, failing, file);
      CHECK_NOTHROW(log_with_snapshots::require_all_entries(*disk, true));
      CHECK_FALSE((file.ends_with(".log") && disk->exists(file)));
    }
}

TEST_CASE("needless damage: the identity's spare block is replaced if it cannot be opened or synced") {
  for (const auto failing : {operation::open, operation::sync}) {
    simulated_disk disk{1};
    const auto start = [&] { data_directory{disk, "d", "troupe", peer_id{1}, {peer_id{1}}, uuid_of_name("a disk")}; };
    start();
    fail_on(disk, failing, "d/identity.room");
    CHECK_NOTHROW(start());
    CHECK_NOTHROW(sync_file(disk, "d/identity.room"));
  }
}

TEST_CASE("a needed file that cannot be synced stops the start, and cuts nothing") {
  auto options = small_segments(log_with_snapshots::bytes_of_segment);
  options.may_lose = true;
  for (const auto& file : {path(3), path(4), snapshot_path(0, 60)}) {
    CAPTURE(file);
    const auto disk = log_with_snapshots{}.copy();
    fail_on(*disk, operation::sync, file);
    CHECK_THROWS_AS(log_storage(*disk, "d/log", options), io_error);
    disk->on_call({});
    log_with_snapshots::require_all_entries(*disk, false);
  }
}

TEST_CASE("a needed segment that cannot be opened is damage, like one with a wrong checksum") {
  for (std::uint32_t number = 1; number <= 4; ++number) {
    CAPTURE(number);
    const auto disk = log_with_snapshots{}.copy();
    disk->remove(snapshot_path(0, 60));
    fail_on(*disk, operation::open, path(number));
    auto options = small_segments(log_with_snapshots::bytes_of_segment);
    CHECK_THROWS_AS(log_storage(*disk, "d/log", options), storage_error);
    options.may_lose = true;
    CHECK(log_storage(*disk, "d/log", options).report().lost);
    log_storage log{*disk, "d/log", options};
    CHECK_FALSE(log.report().lost);
    CHECK(contents(log, 0).vote.lost != 0);
  }
}

TEST_CASE("needless damage: a segment before the newest snapshot may be missing or cut") {
  const log_with_snapshots sound;
  for (const auto& numbers : {std::vector{1U}, {2U}, {1U, 2U}})
    for (const int size : {-1, 0, 5000, 16383, 20000}) {
      INFO("segments ", numbers.front(), " to ", numbers.back(), ", size ", size);
      const auto disk = sound.copy();
      for (const auto number : numbers)
        size < 0 ? disk->remove(path(number)) : disk->resize(path(number), size);
      CHECK_NOTHROW(log_with_snapshots::require_all_entries(*disk, true));
      CHECK_FALSE(disk->exists(path(numbers.front())));
    }
}

TEST_CASE("a needed segment that is missing or cut stops a start, and tools read all that precedes the damage") {
  const log_with_snapshots sound;
  auto options = small_segments(log_with_snapshots::bytes_of_segment);
  options.may_lose = true;
  const auto salvaged = [&](const auto& alter) {
    const auto disk = sound.copy();
    alter(*disk);
    CHECK_THROWS_AS(log_storage(*disk, "d/log", options), storage_error);
    return salvage_log(*disk, "d/log", owner).groups.at(g0).last().value();
  };
  for (const std::uint64_t index : {70, 95}) {
    const auto place = sound.find(index);
    const auto file = path(place.first);
    auto before = index;
    while (sound.find(before).first == place.first)
      --before;
    CHECK(salvaged([&](simulated_disk& disk) { disk.resize(file, 16383); }) == 100);
    CHECK(salvaged([&](simulated_disk& disk) { disk.resize(file, place.second); }) == index - 1);
    CHECK(salvaged([&](simulated_disk& disk) { disk.resize(file, 0); }) == before);
    CHECK(salvaged([&](simulated_disk& disk) { disk.remove(file); }) == before);
  }
}

TEST_CASE("needless damage: a start that skips a missing segment may end at any call") {
  const auto sound = log_with_snapshots{}.copy();
  const auto options = small_segments(log_with_snapshots::bytes_of_segment);
  std::uint64_t last = 100;
  {
    // The last segment has no space for the new start.
    log_storage log{*sound, "d/log", options};
    while (read_whole_log(*sound, "d/log", owner).end->offset + record_bytes(start_payload_bytes)
           <= options.segment_bytes) {
      ++last;
      submit(log, {appending(g0, {batch(1, last, {"x"})})});
    }
  }
  sound->remove(path(1));
  sound->remove(path(2));
  sound->sync_directory("d/log");
  for (int failing = 1, calls = 1; failing <= calls; ++failing) {
    CAPTURE(failing);
    const auto disk = sound->clone();
    calls = 0;
    disk->on_call([&](const simulated_disk::call& each) {
      return each.is_change && ++calls >= failing ? std::optional{EROFS} : std::nullopt;
    });
    try {
      const log_storage cut_short{*disk, "d/log", options};
    } catch (const io_error&) {
      calls = failing + 1;
    }
    disk->on_call({});
    disk->crash();
    log_storage log{*disk, "d/log", options};
    REQUIRE(contents(log, 0).last() == last);
  }
}

TEST_CASE("needless damage: a missing segment makes no other damage worse") {
  const log_with_snapshots sound;
  const auto disk = sound.copy();
  auto options = small_segments(log_with_snapshots::bytes_of_segment);
  options.may_lose = true;
  disk->remove(path(2));
  SUBCASE("a bad record before it") {
    flip_bit_at(*disk, path(1), sound.find(20).second);
    log_with_snapshots::require_all_entries(*disk, false);
  }
  SUBCASE("a bad record that is needed") {
    flip_bit_at(*disk, path(4), sound.find(95).second);
    log_storage log{*disk, "d/log", options};
    CHECK(contents(log, 0).last() == 94);
    CHECK(log.report().lost);
  }
  SUBCASE("missing votes") {
    disk->remove("d/log/votes");
    CHECK(salvage_log(*disk, "d/log", owner).groups.at(g0).last() == log_index{100});
  }
}

TEST_CASE("tools read the entries after a snapshot, although the log's start record lies after the damage") {
  const log_with_snapshots sound;
  const auto disk = sound.copy();
  {
    log_storage log{*disk, "d/log", small_segments(log_with_snapshots::bytes_of_segment)};
    submit(log, {beginning(g0, 1, 60, 60)});
    run_chores(log);
  }
  flip_bit_at(*disk, path(4), sound.find(95).second);
  const auto read = salvage_log(*disk, "d/log", owner);
  CHECK(read.report.lost.value().without_beginning.empty());
  CHECK(read.groups.at(g0).start().before.index == log_index{60});
  CHECK(read.groups.at(g0).last() == log_index{94});
}

TEST_CASE("an unreadable identity is damage, like one with a wrong checksum") {
  simulated_disk disk{1};
  const data_directory made{disk, "d", "troupe", peer_id{1}, {peer_id{1}}, uuid_of_name("a disk")};
  disk.make_unreadable("d/identity", 0);
  CHECK_THROWS_AS(static_cast<void>(data_directory::read_identity(disk, "d")), storage_error);
}

TEST_CASE("a start syncs the segments and snapshots of a directory that was just copied") {
  const auto disk = log_with_snapshots{}.copy();
  disk->copy_without_sync();
  {
    const log_storage log{*disk, "d/log", small_segments()};
    disk->crash_losing_all();
  }
  log_with_snapshots::require_all_entries(*disk, false);
}

} // namespace troupe::test
