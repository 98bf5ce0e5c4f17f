// Node sessions hide a change of leader. The simulator's checkers watch every numbered command (I13).
#include "stage/cluster/register_workload.hpp"
#include "stage/simulation.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

namespace troupe::session_stories {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Strikes the leader five times while clients use another node. Returns what became of their operations.
operation_tally strike_leaders(std::uint64_t seed, const std::string& fault_name, bool has_sessions) {
  world_options options;
  options.knobs = plain_knobs(3);
  stage_world world{seed, options, make_register_workload(5, 30, 16)};
  auto& runtime = world.runtime();
  world.start_all();
  world.clients().let_ask(false);
  runtime.run_for(seconds{3});
  if (has_sessions)
    world.levels().request(peer_id{1});
  runtime.run_for(seconds{2});
  for (int round = 0; round < 5; ++round) {
    const auto leader = world.leader().value();
    const peer_id survivor{leader % 3 + 1};
    world.clients().let_ask_only({survivor});
    world.clients().let_ask(true);
    runtime.run_for(milliseconds{200});
    for (int i = 0; i < 10; ++i) { // Some are on their way to the leader, some in its log, some committed.
      world.clients().ask_once(survivor);
      runtime.run_for(milliseconds{1});
    }
    world.strike(parse_fault("at 0s " + fault_name + ' ' + std::to_string(leader) + " for 3s").value());
    runtime.run_for(seconds{4});
    world.clients().let_ask(false);
    runtime.run_for(seconds{2});
  }
  return world.ledger().tally();
}

/// Returns the usual number of actor messages for a lone operation at the leader: of all three nodes, and the client.
std::uint64_t messages_per_operation(unsigned read_percent) {
  world_options options;
  options.knobs = plain_knobs(3);
  options.knobs.most_in_a_batch = 1;
  stage_world world{1, options, make_register_workload(5, read_percent, 16)};
  auto& runtime = world.runtime();
  world.start_all();
  world.clients().let_ask(false);
  runtime.run_for(seconds{3});
  world.levels().request(peer_id{1});
  runtime.run_for(seconds{2});
  const auto answered = world.ledger().tally().answered;
  std::vector<std::uint64_t> counts;
  while (counts.size() < 100) {
    const auto before = runtime.steps();
    world.clients().ask_once(world.leader());
    runtime.run_for(milliseconds{30});
    counts.push_back(runtime.steps() - before);
  }
  REQUIRE(world.ledger().tally().answered >= answered + counts.size());
  std::ranges::sort(counts);
  return counts[counts.size() / 4]; // The higher ones include heartbeats.
}

} // namespace

TEST_CASE("A lone write and a lone read take no more actor messages than they need") {
  CHECK(messages_per_operation(0) <= 46);
  CHECK(messages_per_operation(100) <= 14);
}

TEST_CASE("I13: clients of another node get every answer when the leader is killed, crashes, pauses or is cut off") {
  over_seeds(5, [](std::uint64_t seed) {
    for (const std::string name : {"kill", "crash", "pause", "isolate"}) {
      CAPTURE(name);
      const auto with = strike_leaders(seed, name, true);
      CHECK(with.asked > 50);
      CHECK(with.answered == with.asked);
      CHECK(strike_leaders(seed, name, false).uncertain > 0);
    }
  });
}

} // namespace troupe::session_stories
