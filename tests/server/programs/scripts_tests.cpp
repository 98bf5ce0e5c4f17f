// Programs that need scripts or publish/subscribe work at a learner, while the leader is killed again and again.
// They see no error. `script/soak programs` kills it more often.

#include "tests/server/process/chance.hpp"
#include "tests/server/process/growing_cluster.hpp"
#include "tests/server/programs/running_program.hpp"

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
  for (int kills = 0; kills < rounds(testing::sample_or_full(2, 4)) && await_work(); ++kills) {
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

TEST_CASE("Bull runs and announces every job once, while leaders are killed") {
  NEEDS_NPM_PACKAGES();
  work_through_kills(script("node", "bull.js"));
}

TEST_CASE("Socket.IO's adapters deliver every line once and in order, while leaders are killed") {
  NEEDS_NPM_PACKAGES();
  work_through_kills(script("node", "socket_io.js"));
}

TEST_CASE("Celery runs every task once, while leaders are killed") {
  work_through_kills(script("/usr/bin/python3", "celery_reports.py"));
}

TEST_CASE("RQ runs every job once, while leaders are killed") {
  work_through_kills(script("/usr/bin/python3", "rq_invoices.py"));
}

TEST_CASE("Sidekiq runs every job once, while leaders are killed") {
  work_through_kills(script("/usr/bin/ruby", "sidekiq_orders.rb"));
}

TEST_CASE("examples/queue loses no job with its own node, while leaders are killed") {
  NEEDS_NPM_PACKAGES();
  real_cluster three;
  three.start_all();
  const auto example = std::filesystem::weakly_canonical(place / "source") / "../../../examples/queue/queue.js";
  const auto doors = three.doors();
  running_program running{
      {"queue.js", {"node", example}}, three, doors[0], {std::to_string(doors[1].port), std::to_string(doors[2].port)}};
  const auto await_work = [&](peer_id at) {
    const auto keys = [&] { return three.call(at, {"DBSIZE"}).number; };
    const auto before = keys();
    REQUIRE(comes_true([&] { return keys() > before + 200; }));
  };
  auto leader = three.await_leader();
  for (int kills = 0; kills < rounds(3); ++kills) {
    await_work(leader);
    three.cluster.kill_hard(leader);
    three.start(std::exchange(leader, three.await_leader(leader)));
  }
  await_work(leader);
  running.close();
  running.await_success();
}

} // namespace troupe::scripts_tests
