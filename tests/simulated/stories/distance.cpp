// What distance costs a follower, counted in round trips: snapshots, commit notices and closed connections.
#include "stage/cluster/register_workload.hpp"
#include "stage/cluster/world.hpp"
#include "stage/simulation.hpp"
#include "tests/simulated/stories/thin_follower.hpp"

#include <doctest/doctest.h>

#include <functional>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

std::unique_ptr<workload> registers_at_a_distance(const stage_knobs& knobs) {
  return make_register_workload(knobs.keys, knobs.read_percent, knobs.value_bytes);
}

/// Plays `story` with a follower of a quiet cluster, whose links all have this round trip.
void play_at_distance(duration round_trip, stage_knobs knobs, const std::function<void(stage_world&, peer_id)>& story) {
  knobs.latency = {100us, 100us};
  const auto result = play(1, {knobs, false, 0}, registers_at_a_distance, [&](stage_world& world) {
    world.network().set_quality({round_trip / 2, round_trip / 2});
    world.start_all();
    world.clients().let_ask(false);
    world.runtime().run_for(10s);
    REQUIRE(world.leader() != nobody);
    story(world, peer_id{world.leader().value() % 3 + 1});
  });
  CHECK_MESSAGE(!result.violation, result.violation.value_or(""));
}

void set_at_leader(stage_world& world, int key, std::size_t bytes) {
  const auto words = "set " + std::to_string(key);
  world.clients().ask_once(world.leader(), {operation::command, words + ' ' + std::string(bytes, 'v'), words});
}

} // namespace

// That is 36 MiB/s at 40 ms, and 6.6 MiB/s at 220 ms, including the slow start.
TEST_CASE("A snapshot of 16 MiB reaches a far follower within eleven round trips") {
  auto knobs = plain_knobs(3);
  knobs.segment_bytes = 4 << 20;
  knobs.peers.snapshots = {.log_bytes = 16 << 20, .trailing_entries = 0, .kept = 1};
  for (const duration round_trip : {40ms, 220ms}) {
    std::optional<instant> began;
    std::uint64_t sent_bytes = 0;
    play_at_distance(round_trip, knobs, [&](stage_world& world, peer_id far) {
      auto& runtime = world.runtime();
      world.crash(far);
      for (int key = 0; key < 32; ++key)
        set_at_leader(world, key, 512 << 10);
      runtime.run_for(5s);
      const auto goal = world.state(world.leader()).value();
      REQUIRE(goal.snapshot_bytes >= 16 << 20);
      world.network().watch([&](const peer_message& message) {
        if (const auto* piece = std::get_if<install_snapshot>(&message))
          sent_bytes += piece->bytes.size();
        else if (!began && std::holds_alternative<snapshot_reply>(message))
          began = runtime.now();
      });
      world.start(far);
      REQUIRE(runtime.run_until(runtime.now() + 60s, [&] { return world.disk(far).last() >= goal.snapshot; }));
      CHECK((runtime.now() - began.value()) / round_trip < 11);
      CHECK(sent_bytes == goal.snapshot_bytes);
    });
  }
}

TEST_CASE("L18: a follower with spare bandwidth needs one snapshot, however many the leader takes meanwhile") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    const auto result = play_thin_follower(seed);
    CHECK_MESSAGE(!result.violation, "seed ", seed, ": ", result.violation.value_or(""));
  }
}

TEST_CASE("A quiet follower applies a write half a round trip after its commit") {
  for (const duration round_trip : {1ms, 220ms})
    play_at_distance(round_trip, plain_knobs(3), [&](stage_world& world, peer_id follower) {
      for (int key = 0; key < 20; ++key) {
        const auto before = world.state(follower)->applied;
        set_at_leader(world, key, 1);
        world.runtime().run_for(round_trip * 3 / 2 + 500us);
        CHECK(world.state(follower)->applied > before);
        world.runtime().run_for(30ms);
      }
    });
}

TEST_CASE("L2: a far leader stays when all its connections are closed, and dialed again") {
  play_at_distance(300ms, plain_knobs(3), [](stage_world& world, peer_id) {
    const auto leader = world.leader();
    const auto requests = std::make_shared<int>();
    world.network().watch(
        [requests](const peer_message& each) { *requests += std::holds_alternative<request_vote>(each); });
    world.links().reset(leader);
    world.network().believes = [](peer_id, peer_id) { return false; }; // A closed connection carries nothing.
    world.runtime().run_for(290ms);
    world.network().believes = nullptr;
    CHECK(*requests == 0);
    world.runtime().run_for(5s);
    CHECK(world.leader() == leader);
  });
}

TEST_CASE("L18: some seeds have a far member, which catches up by a snapshot") {
  simulation_options options;
  options.lasts = 2s;
  options.served_percent = 0;
  std::uint64_t caught_up = 0;
  for (std::uint64_t seed = 1; seed <= 200 && caught_up < 3; ++seed)
    if (const auto run = plan_run(seed, options); run.world.knobs.has_far_member) {
      const auto result = play(seed, run, registers_at_a_distance);
      CHECK_MESSAGE(!result.violation, result.violation.value_or(""));
      caught_up += result.marks.of(sometimes::far_member_catches_up);
    }
  CHECK(caught_up == 3);
}
