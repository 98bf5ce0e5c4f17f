// Hosts of groups in the simulator. TROUPE_SEEDS=N plays N seeds, from TROUPE_SEED on.
#include "actors/groups/campaign_pacer.hpp"
#include "tests/simulated/scripted_cluster/group_story.hpp"

#include <doctest/doctest.h>

namespace groups_test {

using namespace troupe;
using namespace std::chrono_literals;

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
    for (const auto part :
         {&group_story::tally::answered, &group_story::tally::deleted, &group_story::tally::moved,
          &group_story::tally::failed, &group_story::tally::new_disks, &group_story::tally::kept_hosts,
          &group_story::tally::older_programs, &group_story::tally::of_services, &group_story::tally::damaged})
      sum.*part += one.*part;
  }
  const auto [answered, deleted, moved, failed, new_disks, kept_hosts, older_programs, of_services, damaged] = sum;
  MESSAGE(answered, " answered, ", deleted, " deleted, ", moved, " moved, ", failed, " failed, ", new_disks,
          " new disks, ", kept_hosts, " kept hosts, ", older_programs, " older programs, ", of_services,
          " of services, ", damaged, " damaged");
  CHECK((count < 12
         || std::min({answered, deleted, moved, failed, new_disks, kept_hosts, older_programs, of_services, damaged})
             > 0));
}

TEST_CASE("A new member that is behind, and knows no voter yet, outlives its leader's death") {
  CHECK_NOTHROW(group_story{920'044}.play());
}

TEST_CASE("All groups of a host find leaders after a start and after a death, and few campaign at once") {
  group_story story{1, 450};
  const auto most = story.play_elections();
  CHECK(most > groups::campaign_pacer::most_campaigns / 2);
  CHECK(most <= groups::campaign_pacer::most_campaigns + 1); // Group 0 needs no turn.
}

TEST_CASE("A pause of all hosts deposes no leader, and each host logs one line") {
  group_story story{1, 30};
  story.create_all();
  const auto before = story.counts_at(peer_id{1}).leader_changes;
  story.submit_to_all(peer_id{1});
  story.pause_hosts(6s);
  story.sleep(3s);
  CHECK(story.counts_at(peer_id{1}).leader_changes == before);
  CHECK(story.pauses_logged.size() == 4);
}

TEST_CASE("Leaders that are cut off step down, also while all hosts pause nearly all the time") {
  group_story story{1, 30};
  story.create_all();
  REQUIRE(story.counts_at(peer_id{1}).led > 0);
  story.partition({0});
  for (int round = 0; round < 60; ++round) {
    story.pause_hosts(1s);
    story.sleep(5ms);
  }
  CHECK(story.counts_at(peer_id{1}).led == 0);
  CHECK(story.counts_at(peer_id{2}).led + story.counts_at(peer_id{3}).led == 30);
}

TEST_CASE("Groups count as degraded while a host is dead, and as lagging until it has caught up") {
  group_story story{1, 30};
  story.create_all();
  CHECK(story.counts_at(peer_id{1}).degraded.count == 0);
  story.restart(peer_id{3}, [&] {
    CHECK(story.counts_at(peer_id{1}).degraded.count == 30);
    story.submit_to_all(peer_id{1});
    story.sleep(1s);
    story.node(2).valve().stalled = true;
  });
  CHECK(story.counts_at(peer_id{3}).lagging.count == 30);
  story.node(2).valve().open();
  story.sleep(2s);
  CHECK(story.counts_at(peer_id{3}).lagging.count + story.counts_at(peer_id{1}).degraded.count == 0);
}

TEST_CASE("A restarted host counts its replicas as stopped from its first moment on") {
  group_story story{1, 30};
  story.create_all();
  CHECK(story.counts_at_start(peer_id{3}).stopped.count == 30);
}

TEST_CASE("A rolling restart spreads the leaders, and a host that has handed over gets none until it restarts") {
  group_story story{1, 90};
  story.create_all();
  for (const auto id : {peer_id{1}, peer_id{2}, peer_id{3}}) {
    story.hand_over(id);
    story.restart(id);
    story.sleep(2s);
  }
  CHECK(std::min(story.counts_at(peer_id{1}).led, story.counts_at(peer_id{2}).led) >= 30);
  story.hand_over(peer_id{1});
  story.sleep(1s); // A new leader learns from the next replies that its followers have applied all. Health ranks first.
  story.hand_over(peer_id{2});
  CHECK(story.counts_at(peer_id{3}).led == 90);
}

TEST_CASE("A host that has handed over begins no new group") {
  group_story story{1, 30};
  story.sleep(2s);
  story.hand_over(peer_id{1});
  story.create_all();
  CHECK(story.counts_at(peer_id{1}).led <= 5); // A founder that is late to make a group leaves it to an election.
}

// Each round gives every group one command at host 1, which forwards two thirds. Heartbeats count too.
TEST_CASE("A command among many groups takes no more actor messages than it needs, and fewer on busy hosts") {
  const auto messages_per_command = [](bool is_busy) {
    group_story story{1, 30};
    story.create_all();
    story.runtime().are_loops_busy = is_busy;
    const auto before = story.runtime().steps();
    for (int round = 0; round < 40; ++round) {
      story.submit_to_all(peer_id{1});
      story.sleep(15ms);
    }
    return (story.runtime().steps() - before) / 40 / 30;
  };
  CHECK(messages_per_command(false) <= 55);
  CHECK(messages_per_command(true) <= 50);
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
