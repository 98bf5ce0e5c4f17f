// What a leader keeps for a follower that it sends a snapshot.
#include "actors/peer/policies/log_pins.hpp"
#include "tests/unit/peer/leader_parts.hpp"

namespace troupe::log_pins_test {

namespace {

using namespace test;

forgetting up_to(std::uint64_t index, std::uint64_t oldest_snapshot) {
  return {log_index{index}, log_index{oldest_snapshot}};
}

peer_options with_short_log() {
  peer_options options;
  options.snapshots.log_bytes = 500;
  return options;
}

/// Node 3 is sent the snapshot of index 10, which has 1,000 bytes. Each entry has 100.
struct pinning_leader : leader_parts {
  pinning_leader() : leader_parts{with_short_log(), 100, 1} {
    pins.note_sending(peer_id{3}, {{term_number{leader.term()}, log_index{10}}, 0, 1000});
  }

  forgetting snapshot_at(std::uint64_t index) {
    pins.note_snapshot(log_index{index}, 100 * (index - std::exchange(newest, index)));
    return limit();
  }
  forgetting limit(bool is_disk_full = false, std::uint64_t free_bytes = 0) {
    return pins.limit(up_to(newest, newest), is_disk_full, free_bytes);
  }
  [[nodiscard]] bool has_warned() const { return !context.out.actions.empty(); }

  log_pins pins{context};
  std::uint64_t newest = 10;
};

} // namespace

TEST_CASE_FIXTURE(pinning_leader, "A follower pins its snapshot until it has installed that, and then only the log") {
  CHECK(snapshot_at(20) == up_to(10, 10));
  leader.hears_of_follower(3, 10);
  CHECK(limit() == up_to(10, 20));
  for (std::uint64_t match = 11; match <= 80; ++match) { // It is slow, but never too far behind.
    context.now += 5s;
    leader.hears_of_follower(3, match);
    CHECK(snapshot_at(match + 15) == up_to(match, match + 15));
  }
  leader.hears_of_follower(3, 96);
  CHECK(snapshot_at(96) == up_to(96, 96));
  CHECK(snapshot_at(99) == up_to(99, 99)); // It has caught up, and is a follower like any other.
  CHECK_FALSE(has_warned());
}

TEST_CASE_FIXTURE(pinning_leader, "A leader gives up on a follower that holds back too much, and logs that") {
  leader.hears_of_follower(3, 15);
  CHECK(snapshot_at(35) == up_to(15, 35));
  CHECK(limit(false, 2000) == up_to(15, 35));
  REQUIRE_FALSE(has_warned());
  SUBCASE("twice the snapshot's size") {
    CHECK(snapshot_at(36) == up_to(36, 36));
  }
  SUBCASE("more than the disk has left") {
    CHECK(limit(false, 1999) == up_to(35, 35));
  }
  SUBCASE("anything on a full disk") {
    CHECK(limit(true) == up_to(35, 35));
  }
  CHECK(has_warned());
}

TEST_CASE_FIXTURE(pinning_leader, "A follower that makes no progress pins nothing after ten election timeouts") {
  context.now += 10s;
  CHECK(snapshot_at(20) == up_to(10, 10));
  context.now += 1s;
  CHECK(limit() == up_to(20, 20));
}

} // namespace troupe::log_pins_test
