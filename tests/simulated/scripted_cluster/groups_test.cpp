// Hosts of groups in the simulator. TROUPE_SEEDS=N plays N seeds, from TROUPE_SEED on.
#include "actors/groups/campaign_pacer.hpp"
#include "tests/simulated/scripted_cluster/group_story.hpp"

#include <doctest/doctest.h>

namespace groups_test {

using namespace troupe;

std::uint64_t setting(const char* name, std::uint64_t otherwise) {
  const auto* given = std::getenv(name);
  return given != nullptr ? std::stoull(given) : otherwise;
}

TEST_CASE("Groups that hosts make, move and delete under faults lose nothing, and nobody votes twice") {
  const auto first = setting("TROUPE_SEED", 1);
  const auto count = setting("TROUPE_SEEDS", std::getenv("TROUPE_SEED") != nullptr ? 1 : 12);
  group_story::tally sum;
  for (auto seed = first; seed < first + count; ++seed) {
    INFO("TROUPE_SEED=", seed);
    group_story story{seed};
    group_story::tally one;
    CHECK_NOTHROW(one = story.play());
    for (const auto part : {&group_story::tally::answered, &group_story::tally::deleted, &group_story::tally::moved,
                            &group_story::tally::failed, &group_story::tally::new_disks,
                            &group_story::tally::kept_hosts, &group_story::tally::older_programs})
      sum.*part += one.*part;
  }
  const auto [answered, deleted, moved, failed, new_disks, kept_hosts, older_programs] = sum;
  MESSAGE(answered, " answered, ", deleted, " deleted, ", moved, " moved, ", failed, " failed, ", new_disks,
          " new disks, ", kept_hosts, " kept hosts, ", older_programs, " older programs");
  CHECK((count < 12 || std::min({answered, deleted, moved, failed, new_disks, kept_hosts, older_programs}) > 0));
}

TEST_CASE("All groups of a host find leaders after a start and after a death, and few campaign at once") {
  group_story story{1, 450};
  const auto most = story.play_elections();
  CHECK(most > groups::campaign_pacer::most_campaigns / 2);
  CHECK(most <= groups::campaign_pacer::most_campaigns + 1); // Group 0 needs no turn.
}

TEST_CASE("Groups without a majority keep no other group from its election") {
  groups::campaign_pacer pacer;
  for (std::uint32_t group = 1; group <= 200; ++group)
    pacer.ask(group_id{group});
  instant now{};
  CHECK(pacer.step(now).size() == 64);
  CHECK(pacer.step(now).empty());
  pacer.end(group_id{1});
  pacer.ask(group_id{2});
  CHECK(pacer.step(now) == std::vector{group_id{65}, group_id{66}});
  CHECK(pacer.step(now += groups::campaign_pacer::longest_turn).size() == 64);
  CHECK(pacer.step(now += groups::campaign_pacer::longest_turn).size() == 64);
  CHECK(pacer.step(now += groups::campaign_pacer::longest_turn).back() == group_id{2});
  CHECK_FALSE(pacer.has_waiting());
}

} // namespace groups_test
