// Programs that need scripts work at a learner, while the leader is killed again and again. They see no error.

#include "tests/process/growing_cluster.hpp"
#include "tests/programs/running_program.hpp"

namespace troupe::scripts_tests {

namespace {

void work_through_kills(const user_program& program) {
  constexpr std::uint64_t learner = 4;
  growing_cluster nodes{3, {"--state-hash-entries", "100", "--snapshot-log-entries", "2000"}};
  nodes.join(learner, 1, {"add", "--learner"});
  running_program running{program, nodes, nodes.node(learner).client};
  running.await_opening();
  const auto applied = [&] { return nodes.ask(learner, {"ROLE"}).elements.at(1).number; };
  const auto await_work = [&] {
    const auto before = applied();
    return comes_true([&] { return applied() > before + 1000; });
  };
  for (int kills = 0; kills < 4 && await_work(); ++kills) {
    const auto leader = nodes.await_leader();
    nodes.cluster.kill_hard(leader);
    nodes.await_leader(leader);
    nodes.start(leader);
  }
  CHECK(await_work());
  running.close();
  running.await_success();
}

} // namespace

TEST_CASE("BullMQ runs every job once, while leaders are killed") {
  NEEDS_NPM_PACKAGES();
  work_through_kills(script("node", "bullmq.js"));
}

TEST_CASE("redlock has one holder and rate-limiter-flexible counts exactly, while leaders are killed") {
  NEEDS_NPM_PACKAGES();
  work_through_kills(script("node", "ticket_shop.js"));
}

TEST_CASE("redis-py's Lock has one holder and django-redis's incr counts exactly, while leaders are killed") {
  work_through_kills(script("/usr/bin/python3", "visit_counter.py"));
}

} // namespace troupe::scripts_tests
