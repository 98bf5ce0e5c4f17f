// Which followers a leader serves at once, and which in batches.
#include "tests/unit/cores/lone_peer.hpp"
#include "troupe/dice.hpp"

#include <array>

using namespace troupe;
using namespace troupe::test;

namespace {

spare_for spare_at(lone_peer& leader, std::uint64_t follower) {
  return leader.follower(follower).spare;
}

} // namespace

TEST_CASE("a follower that answers after the commit is spare, until a commit waits for it") {
  lone_peer leader;
  leader.becomes_leader();
  leader.disk_catches_up();
  leader.hears_of_follower(2, 1);
  leader.hears_of_follower(3, 1);
  leader.hears_of_follower(2, 1); // An answer to a heartbeat changes nothing.
  CHECK_FALSE(spare_at(leader, 2).writes);
  CHECK(spare_at(leader, 3).writes);
  CHECK_FALSE(spare_at(leader, 3).reads);

  REQUIRE(leader.proposes("x").first);
  leader.disk_catches_up();
  leader.hears_of_follower(3, 2);
  CHECK(leader.commit() == 2);
  CHECK_FALSE(spare_at(leader, 3).writes);
}

TEST_CASE("a leader whose own disk is the slowest needs both followers") {
  lone_peer leader;
  leader.becomes_leader();
  REQUIRE(leader.proposes("x").first);
  leader.hears_of_follower(2, 2);
  leader.hears_of_follower(3, 2);
  CHECK_FALSE(spare_at(leader, 2).writes);
  CHECK_FALSE(spare_at(leader, 3).writes);
}

TEST_CASE("in whatever order five nodes answer, a quorum is served at once, for writes and for reads") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    dice chance{seed};
    lone_peer leader{1, 5};
    leader.becomes_leader();
    std::uint64_t round = 0;
    std::array<int, 2> most_spare{};
    for (int step = 0; step < 200; ++step) {
      if (chance.chance(30)) {
        REQUIRE_FALSE(leader.begins_read(++round));
        REQUIRE(leader.proposes("x").first);
      }
      if (chance.chance(50))
        leader.disk_catches_up();
      const auto follower = 2 + chance.below(4);
      const auto match = leader.last() - std::min(leader.last(), chance.below(3));
      leader.hears_of_follower(follower, match, round - std::min(round, chance.below(3)));
      std::array<int, 2> spare{};
      for (std::uint64_t each = 2; each <= 5; ++each) {
        spare[0] += spare_at(leader, each).writes ? 1 : 0;
        spare[1] += spare_at(leader, each).reads ? 1 : 0;
      }
      most_spare = {std::max(most_spare[0], spare[0]), std::max(most_spare[1], spare[1])};
    }
    CHECK(most_spare[0] == 2);
    CHECK(most_spare[1] == 2);
  }
}
