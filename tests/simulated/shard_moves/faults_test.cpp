#include "stage/shards/repair_story.hpp"
#include "stage/simulation.hpp"
#include "tests/simulated/shard_moves/lab_cluster.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>

namespace troupe::lab {

namespace {

/// Returns the messages that the busiest node receives for each write, while all nodes write to all shards.
double busiest_messages_per_write(std::uint64_t nodes) {
  constexpr std::uint32_t all_shards = 64;
  constexpr std::size_t writes = 2000;
  std::map<peer_id, std::size_t> received;
  lab_world cluster{1, lab_world::knobs_for(nodes, 5, {.shards = all_shards})};
  auto& runtime = cluster.runtime();
  runtime.run_for(5s);
  cluster.network().watch([&](const peer_message& message) { ++received[about(message).to]; });
  dice chance{nodes};
  std::size_t answered = 0;
  for (std::size_t i = 0; i < writes; ++i, runtime.run_for(100us))
    cluster.submit(peer_id{1 + chance.below(nodes)},
                   {lab_operation::put, static_cast<shard_id>(chance.below(all_shards)), "key", "value"},
                   [&](const auto& answer) { answered += answer ? 1 : 0; });
  REQUIRE(runtime.run_until(runtime.now() + 1s, [&] { return answered == writes; }));
  const auto most = std::ranges::max_element(received, {}, [](const auto& each) { return each.second; })->second;
  return static_cast<double>(most) / writes;
}

/// What `troupe sim --sharded --hours 30s` plays without gates.
run_options sharded_run(std::uint64_t seed) {
  simulation_options options;
  options.sharded = true;
  options.lasts = 30s;
  options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds("all"));
  return plan_run(seed, options);
}

struct writers_of_one_shard final : lab_workload {
  using lab_workload::lab_workload;
  request next(unsigned /*client*/, dice& /*chance*/) override { return to_request({lab_operation::put, 1, "key"}); }
};

fault lasting(fault_kind what, peer_id id) {
  fault f;
  f.what = what;
  f.node = id;
  f.lasts = for_good;
  return f;
}

} // namespace

TEST_CASE("L27: commands wait behind the imports of other nodes, also at a node without a replica of the group") {
  over_seeds(3, [](std::uint64_t seed) {
    simulation_options options;
    options.sharded = options.plain_knobs = true;
    options.nodes = 5;
    options.lasts = 1s;
    options.faults_per_second = 0;
    auto run = plan_run(seed, options);
    run.world.knobs.peers.client_deadline = 1s;
    run.world.knobs.lasting = {lasting_kind::long_import, seed};
    CHECK(play(seed, run, make_lab_workload).violation.value_or("") == "");
  });
}

TEST_CASE("I29 to I32: shards move among faults of processes, links, disks and members, and every step meets a crash") {
  using kind = sharding::operation_kind;
  constexpr std::uint64_t seeds = 30;
  std::uint64_t runs = 0;
  std::uint64_t moves = 0;
  std::uint64_t cancelled_moves = 0;
  std::uint64_t full_replies = 0;
  std::uint64_t damaged_replies = 0;
  coverage marks;
  std::set<fault_kind> faults;
  std::set<kind> struck_steps;
  const auto count_reply = [&](const peer_message& message) {
    if (const auto* reply = std::get_if<append_reply>(&message); reply != nullptr && reply->about.group != no_group) {
      full_replies += reply->is_full ? 1 : 0;
      damaged_replies += reply->lost != 0 ? 1 : 0;
    }
  };
  over_seeds(seeds, [&](std::uint64_t seed) {
    const auto run = sharded_run(seed);
    const auto result = play(seed, run.world, make_lab_workload, [&](stage_world& world) {
      const story_logs logs{world.runtime()};
      world.network().watch(count_reply);
      world.runtime().before_time_passes = [&] {
        for (const auto& [number, each] : world.faults().present())
          faults.insert(each.what);
      };
      play_phases(world, run);
      moves += world.shards().ledger().steps(kind::release);
      cancelled_moves += world.shards().ledger().steps(kind::cancel);
      for (const auto& [step, count] : world.moves().strikes())
        struck_steps.insert(step);
    });
    require(!result.violation, result.violation.value_or(""));
    ++runs;
    marks.add(result.marks);
  });
  MESSAGE(runs, " runs: ", moves, " moves, ", cancelled_moves, " cancelled");
  if (runs < seeds)
    return;
  CHECK(full_replies > 0);
  CHECK(damaged_replies > 0);
  CHECK(marks.of(sometimes::damage_refused) + marks.of(sometimes::lie_refused) + marks.of(sometimes::lie_unnoticed)
        > 0);
  for (const auto mark : {sometimes::sync_failed, sometimes::member_joins, sometimes::removed_node_ends,
                          sometimes::wiped_disk_refused, sometimes::served_during_faults})
    CHECK_MESSAGE(marks.of(mark) > 0, std::string{name_of(mark)});
  faults.insert(fault_kind::restore); // It does nothing to a sharded cluster.
  for (std::size_t what = 0; what < fault_kinds; ++what)
    CHECK_MESSAGE(faults.contains(static_cast<fault_kind>(what)), std::string{name_of(static_cast<fault_kind>(what))});
  for (const auto step :
       {kind::begin_export, kind::add_part, kind::freeze, kind::seal, kind::release, kind::activate, kind::cancel})
    CHECK_MESSAGE(struck_steps.contains(step), "step ", static_cast<int>(step));
}

TEST_CASE("I44: a group that loses its majority during a move is repaired among crashes, and its lost nodes return") {
  over_seeds(20, [](std::uint64_t seed) {
    const auto result = play_repair(seed);
    require(!result.violation, result.violation.value_or(""));
  });
}

TEST_CASE("A sharded run repeats itself") {
  const auto run = sharded_run(3);
  CHECK(play(3, run, make_lab_workload).hash == play(3, run, make_lab_workload).hash);
}

TEST_CASE("L10: a shard must serve during a fault, unless that takes its majority") {
  // The world knows of the crashes, but not that all links refuse each other.
  const auto violation_with = [](std::uint64_t crashes) {
    const world_options options{.knobs = lab_world::knobs_for(3, 3, {.shards = 2})};
    const auto story = [&](stage_world& world) {
      world.start_all();
      world.runtime().run_for(4s);
      for (peer_id id{1}; id.value() <= crashes; id = id.next())
        world.strike(lasting(fault_kind::crash, id));
      world.network().believes = [](peer_id, peer_id) { return false; };
      world.runtime().run_for(20s);
    };
    const auto clients = [](const stage_knobs& knobs) { return std::make_unique<writers_of_one_shard>(knobs); };
    return play(1, options, clients, story).violation.value_or("");
  };
  CHECK(violation_with(1).starts_with("L10: shard 1 "));
  CHECK(violation_with(2).empty());
}

TEST_CASE("With 32 nodes, the busiest one receives a fraction of the messages that it does with 4") {
  const auto few = busiest_messages_per_write(4);
  const auto many = busiest_messages_per_write(32);
  MESSAGE("messages per write at the busiest node: ", few, " with 4 nodes, ", many, " with 32");
  CHECK(many < few / 2);
}

} // namespace troupe::lab
