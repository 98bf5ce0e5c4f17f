// When background work pauses for group commits, and when it must not.
#include "actors/persister/background_pace.hpp"

#include <doctest/doctest.h>

namespace troupe::background_pace_test {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t kibibyte = 1024;

struct paced_disk {
  /// One commit each millisecond, the last one now.
  void commits(std::size_t bytes, duration lasting) {
    for (const auto end = now + lasting; now < end;) {
      now += 1ms;
      pace.note_commit(bytes, now);
    }
  }
  /// What new work hears after a step that has just ended.
  [[nodiscard]] background_pace::turn after(duration step) const { return pace.step({now - step, now, step}, now); }

  background_pace pace;
  instant now = instant{} + 1h;
};

} // namespace

TEST_CASE("Background work pauses five times as long as it worked, at most 10 ms, while the log is in use") {
  paced_disk disk;
  CHECK(disk.after(1ms).pause == 0ms);
  disk.commits(100, 1ms);
  CHECK(disk.after(1ms).pause == 5ms);
  CHECK(disk.after(500ms).pause == 10ms);
  CHECK(disk.after(100us).pause == 0ms);

  const background_work rested{disk.now - 6ms, disk.now - 5ms, 1ms};
  CHECK(disk.pace.step(rested, disk.now).pause == 0ms);
  CHECK(disk.pace.step(rested, disk.now).lasts == background_pace::short_turn);

  disk.now += 100ms;
  CHECK(disk.after(1ms).pause == 0ms);
  CHECK(disk.after(1ms).lasts == background_pace::long_turn);
}

TEST_CASE("Background work takes a step each 50 ms while the pieces of one large value pass") {
  paced_disk disk;
  background_work work{disk.now, disk.now, 1ms};
  int steps = 0;
  for (int piece = 0; piece < 512; ++piece) {
    disk.pace.note_commit(64 * kibibyte, disk.now);
    disk.now += 2ms;
    if (disk.pace.step(work, disk.now).pause == 0ms) {
      work.stepped = disk.now;
      ++steps;
    }
  }
  CHECK(steps == 20);
  disk.commits(100, 10ms);
  CHECK(disk.pace.step(work, disk.now).pause == 0ms);
}

TEST_CASE("Background work does not pause under a heavy load, and pauses less when it is old") {
  paced_disk disk;
  SUBCASE("a heavy load") {
    disk.commits(1024 * kibibyte, 30ms);
    CHECK(disk.after(1ms).pause > 0ms);
    disk.commits(1024 * kibibyte, 5ms);
    CHECK(disk.after(1ms).pause == 0ms);
    disk.commits(1024 * kibibyte, 60s);
    disk.commits(100, 1100ms); // However long it has lasted, it is soon forgotten.
    CHECK(disk.after(1ms).pause > 0ms);
  }
  SUBCASE("a light load, for long") {
    disk.commits(16 * kibibyte, 60s);
    CHECK(disk.after(1ms).pause > 0ms);
  }
  SUBCASE("old work") {
    disk.commits(64 * kibibyte, 1ms);
    CHECK(disk.pace.step({disk.now - 3999ms, disk.now, 1ms}, disk.now).pause == 10ms);
    CHECK(disk.pace.step({disk.now - 4s, disk.now, 1ms}, disk.now).pause == 1ms);
    CHECK(disk.pace.step({disk.now - 4s, disk.now, 500ms}, disk.now).pause == 20ms);
  }
}

} // namespace troupe::background_pace_test
