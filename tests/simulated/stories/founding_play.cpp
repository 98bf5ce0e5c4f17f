// First starts of whole clusters, with crashes, lost disks, doubled ids and differing lists. See
// stage/cluster/founding_play.hpp.
#include "stage/cluster/founding_play.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("a cluster is founded once, by all its members together, whatever happens on the way") {
  founding_run all;
  unsigned founded_at_once = 0;
  unsigned told_to_empty = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const auto members = 1 + seed % 5;
    CAPTURE(seed);
    CAPTURE(members);
    const auto run = play_founding(seed, members);
    REQUIRE_MESSAGE(!run.violation, *run.violation);
    all.crashes_between_steps += run.crashes_between_steps;
    all.torn_notes += run.torn_notes;
    all.lost_disks += run.lost_disks;
    all.doubled_ids += run.doubled_ids;
    all.differing_lists += run.differing_lists;
    founded_at_once += run.is_founded_at_once ? 1 : 0;
    told_to_empty += run.was_told_to_empty ? 1 : 0;
  }
  // Each has happened, or this shows nothing.
  CHECK(all.crashes_between_steps > 50);
  CHECK(all.torn_notes > 50);
  CHECK(all.lost_disks > 50);
  CHECK(all.doubled_ids > 50);
  CHECK(all.differing_lists > 50);
  CHECK(founded_at_once > 100);
  CHECK(told_to_empty > 5);
}
