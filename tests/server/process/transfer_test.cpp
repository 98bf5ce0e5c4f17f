// Leadership that changes hands on purpose, with clients at work.
#include "tests/server/process/real_cluster.hpp"
#include "tests/server/process/steady_client.hpp"

#include <csignal>

using namespace troupe;
using namespace std::chrono_literals;

TEST_CASE("Leadership goes round three nodes under load, and no client sees an error") {
  real_cluster three{3};
  three.start_all();
  auto leader = three.await_leader();
  steady_client at_leader{three.cluster.at(leader).client};
  steady_client at_other{three.cluster.at(three.other_than(leader)).client};
  for (int i = 0; i < 6; ++i) {
    // Both clients are at work under each leader.
    const auto here = at_leader.written();
    const auto there = at_other.written();
    CHECK(comes_true([&] { return at_leader.written() > here + 2 && at_other.written() > there + 2; }));
    const auto heir = three.other_than(leader);
    std::vector<std::string> words{"transfer", "--at", to_string(three.cluster.at(leader).client)};
    if (i % 2 == 0)
      words.insert(words.end(), {"--to", std::to_string(heir.value())});
    const auto run = run_to_end(words);
    REQUIRE_MESSAGE(run.end.words() == "exit code 0", run.err, three.log_tails());
    const auto next = three.await_leader(leader);
    if (i % 2 == 0)
      CHECK(next == heir);
    leader = next;
  }
  const auto wrong = at_leader.stop();
  CHECK_MESSAGE(wrong.empty(), listed(wrong));
  const auto also_wrong = at_other.stop();
  CHECK_MESSAGE(also_wrong.empty(), listed(also_wrong));

  const auto to_itself = run_to_end(
      {"transfer", "--at", to_string(three.cluster.at(leader).client), "--to", std::to_string(leader.value())});
  CHECK(to_itself.end.words() == "exit code 1");
  CHECK_MESSAGE(to_itself.err.find("leads already") != std::string::npos, to_itself.err);
}

TEST_CASE("While each node is restarted in turn, clients of the others see no error") {
  real_cluster three{3};
  three.start_all();
  three.await_leader();
  for (auto& each : three.cluster.members()) {
    steady_client one{three.cluster.at(three.other_than(each.id)).client};
    steady_client other{three.cluster.at(three.other_than(each.id, three.other_than(each.id))).client};
    each.process->send_signal(SIGTERM);
    const auto end = each.process->wait(20s);
    REQUIRE_MESSAGE(end, "node ", each.id.value(), " did not end");
    CHECK(end->words() == "exit code 0");
    three.start(each.id);
    REQUIRE(comes_true([&] { return one.written() > 20 && other.written() > 20; }));
    auto wrong = one.stop();
    CHECK_MESSAGE(wrong.empty(), "without node ", each.id.value(), ": ", listed(wrong), three.log_tails());
    wrong = other.stop();
    CHECK_MESSAGE(wrong.empty(), "without node ", each.id.value(), ": ", listed(wrong), three.log_tails());
  }
}
