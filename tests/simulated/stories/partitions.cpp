// Every way to cut the links of a small cluster, each direction by itself.
#include "stage/cluster/register_workload.hpp"
#include "stage/cluster/world.hpp"
#include "tests/support/logs.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

using namespace troupe;

namespace {

/// Whether some node has two-way links to a quorum, and a log as up to date as theirs.
bool can_elect(stage_world& world) {
  const auto last_of = [&](peer_id id) { return log_position{world.state(id)->last_term, world.state(id)->last}; };
  for (peer_id one{1}; one.value() <= world.nodes(); one = peer_id{one.value() + 1}) {
    std::uint64_t voters = 0;
    for (peer_id other{1}; other.value() <= world.nodes(); other = peer_id{other.value() + 1})
      voters +=
          !world.network().is_cut(one, other) && !world.network().is_cut(other, one) && last_of(other) <= last_of(one)
          ? 1
          : 0;
    if (voters > world.nodes() / 2)
      return true;
  }
  return false;
}

/// Each bit of `cuts` stands for one direction of one link.
void play_partition(std::uint64_t seed, std::uint64_t nodes, std::uint64_t cuts) {
  world_options options;
  options.knobs = plain_knobs(nodes);
  options.knobs.operations_per_second = 5;
  options.crash_image_every = 0;
  const auto timeout = options.knobs.peers.times.election_timeout_max;
  stage_world world{seed, options, make_register_workload(5, 30, 16)};
  const story_logs logging{world.runtime()};
  world.start_all();
  world.runtime().run_for(2 * timeout);
  for (std::uint64_t from = 1; from <= nodes; ++from)
    for (std::uint64_t to = 1; to <= nodes; ++to)
      if (from != to)
        world.network().cut(peer_id{from}, peer_id{to}, std::exchange(cuts, cuts / 2) % 2 == 1);
  world.runtime().run_for(10 * timeout);
  const auto leads = [&] { return world.leader() != nobody && world.state(world.leader())->is_leader; };
  if (!leads()) {
    if (can_elect(world))
      throw story_failed{"nobody leads after 10 election timeouts"};
    return;
  }
  const auto changes = world.leader_changes();
  const auto committed = world.checker().committed();
  world.runtime().run_for(20 * timeout);
  if (!leads() || world.leader_changes() != changes || world.checker().committed() == committed)
    throw story_failed{"the leader does not stay and serve for 20 election timeouts"};
}

} // namespace

TEST_CASE("All 64 directed partitions of 3 nodes have a stable leader, if they can have one") {
  over_seeds(64, [](std::uint64_t seed) { play_partition(seed, 3, seed); });
}

// An odd factor makes 4,096 seeds meet each partition once. script/soak plays them all.
TEST_CASE("The directed partitions of 4 nodes have a stable leader, if they can have one") {
  over_seeds(512, [](std::uint64_t seed) { play_partition(seed, 4, seed * 2531); });
}
