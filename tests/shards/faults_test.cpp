#include "stage/shards/sharded_faults.hpp"
#include "stage/shards/sharded_play.hpp"
#include "tests/shards/lab_cluster.hpp"
#include "tests/support/seeds.hpp"

namespace troupe::lab {

namespace {

/// Returns the messages that the busiest node receives for each write, while all nodes write to all shards.
double busiest_messages_per_write(std::uint64_t nodes) {
  constexpr std::uint32_t all_shards = 64;
  constexpr std::size_t writes = 2000;
  sharded_cluster cluster{
      1, {.nodes = nodes, .voters = std::min<std::uint64_t>(nodes, 5), .shards = {.shards = all_shards}}};
  auto& runtime = cluster.runtime();
  runtime.run_for(5s);
  std::map<peer_id, std::size_t> received;
  cluster.network().on_delivered = [&](std::uint64_t, const peer_message& message) { ++received[about(message).to]; };
  dice chance{nodes};
  std::size_t answered = 0;
  for (std::size_t i = 0; i < writes; ++i, runtime.run_for(100us))
    cluster.submit(peer_id{1 + chance.below(nodes)},
                   {lab_operation::put, static_cast<shard_id>(chance.below(all_shards)), "key", "value"},
                   [&](const auto& answer) { answered += answer ? 1 : 0; });
  REQUIRE(runtime.run_until(runtime.now() + 1s, [&] { return answered == writes; }));
  const auto most = std::ranges::max_element(received, {}, [](const auto& each) { return each.second; })->second;
  cluster.network().on_delivered = nullptr;
  return static_cast<double>(most) / writes;
}

} // namespace

TEST_CASE("I29 to I32: shards move among faults of processes, links, disks and members, and every step meets a crash") {
  using kind = sharding::operation_kind;
  sharded_run sum;
  std::uint64_t runs = 0;
  over_seeds(30, [&](std::uint64_t seed) {
    const auto run = play_sharded(seed);
    require(!run.violation, run.violation.value_or(""));
    ++runs;
    sum.answered += run.answered;
    sum.moves += run.moves;
    sum.cancelled_moves += run.cancelled_moves;
    sum.failed_syncs += run.failed_syncs;
    sum.full_replies += run.full_replies;
    sum.ruined_disks += run.ruined_disks;
    sum.damaged_replies += run.damaged_replies;
    for (const auto& [what, count] : run.faults)
      sum.faults[what] += count;
    for (const auto& [step, count] : run.crashes_after)
      sum.crashes_after[step] += count;
  });
  MESSAGE(runs, " runs: ", sum.answered, " answers, ", sum.moves, " moves, ", sum.cancelled_moves, " cancelled, ",
          sum.ruined_disks, " ruined disks");
  if (runs < 30)
    return;
  CHECK(sum.failed_syncs > 0);
  CHECK(sum.full_replies > 0);
  CHECK(sum.ruined_disks > 0);
  CHECK(sum.damaged_replies > 0);
  auto kinds = sharded_faults::kinds();
  kinds.insert({fault_kind::remove, fault_kind::replace});
  for (const auto what : kinds)
    CHECK_MESSAGE(sum.faults[what] > 0, std::string{name_of(what)});
  for (const auto step :
       {kind::begin_export, kind::add_part, kind::freeze, kind::seal, kind::release, kind::activate, kind::cancel})
    CHECK_MESSAGE(sum.crashes_after[step] > 0, "step ", static_cast<int>(step));
}

TEST_CASE("A sharded run repeats itself") {
  const auto first = play_sharded(3);
  const auto second = play_sharded(3);
  CHECK(first.answered == second.answered);
  CHECK(first.moves == second.moves);
  CHECK(first.crashes_after == second.crashes_after);
}

TEST_CASE("With 32 nodes, the busiest one receives a fraction of the messages that it does with 4") {
  const auto few = busiest_messages_per_write(4);
  const auto many = busiest_messages_per_write(32);
  MESSAGE("messages per write at the busiest node: ", few, " with 4 nodes, ", many, " with 32");
  CHECK(many < few / 2);
}

} // namespace troupe::lab
