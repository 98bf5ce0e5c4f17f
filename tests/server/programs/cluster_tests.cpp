// Clients of Redis Cluster, with their default settings, at `--cluster-client`.
#include "app/protocol/slots.hpp"
#include "tests/server/process/growing_cluster.hpp"
#include "tests/server/programs/running_program.hpp"
#include "tests/support/sample.hpp"

#include <nlohmann/json.hpp>

#include <future>

namespace troupe::cluster_tests {

namespace {

struct sharded_four : real_cluster {
  sharded_four() : real_cluster{4} {
    for (auto& each : cluster.members())
      each.cluster_client = {"127.0.0.1", testing::free_port()};
    start_all();
    // Each node is the master of a quarter, once the preferred leaders lead.
    for (const auto& each : cluster.members())
      REQUIRE(comes_true([&] {
        auto client = resp_client::connect(each.cluster_client, fault_patience);
        const auto status =
            nlohmann::json::parse(client.call({"TROUPE", "STATUS"}, fault_patience).text, nullptr, false);
        const auto has_settled = [](const nlohmann::json& group) {
          return group.at("shards") == shard_count / 4 && group.at("leader") == group.at("members").front();
        };
        return status.contains("shards") && std::ranges::count_if(status["shards"].at("groups"), has_settled) == 4
            && client.call({"CLUSTER", "SLOTS"}, fault_patience).elements.size() == 4
            && has(client.call({"CLUSTER", "INFO"}, fault_patience).text, "cluster_size:4");
      }));
  }

  [[nodiscard]] const endpoint& door() { return cluster.at(peer_id{1}).cluster_client; }

  /// Runs a shell command, and returns its output. `$0` is the port of `door`.
  std::string shell(const std::string& command) {
    std::string why;
    auto process =
        child_process::start("/bin/sh", {"-c", command, std::to_string(door().port)}, scratch / "err", {}, why);
    REQUIRE_MESSAGE(process, why);
    auto out = process->read_rest(fault_patience);
    const auto end = process->wait(fault_patience);
    REQUIRE_MESSAGE((end && end->code == 0), command, out, contents(scratch / "err"));
    return out + contents(scratch / "err");
  }

  void run_tool(std::vector<std::string> command) {
    command.insert(command.end(), {"--at", to_string(doors().front())});
    require_end(run_to_end(command), 0);
  }
};

/// Up to a quarter of the shards get another master meanwhile.
void work_through_moves(const user_program& program) {
  sharded_four nodes;
  running_program running{program, nodes, nodes.door()};
  running.await_opening();
  for (int shard = 0; shard < shard_count; shard += testing::sample_or_full(32, 4))
    nodes.run_tool({"shard", "move", std::to_string(shard), std::to_string(1 + (shard / 64 + 1) % 4)});
  running.close();
  running.await_success();
}

} // namespace

TEST_CASE("shards: redis-cli -c, --cluster check and redis-benchmark --cluster work") {
  sharded_four nodes;
  CHECK(nodes.shell("for k in a b c d; do redis-cli -c -p $0 set $k $k; redis-cli -c -p $0 get $k; done")
        == "OK\na\nOK\nb\nOK\nc\nOK\nd\n");
  CHECK(nodes.shell("redis-cli -p $0 get a").starts_with("MOVED 15495 127.0.0.1:"));
  const auto checked = nodes.shell("redis-cli --cluster check 127.0.0.1:$0");
  CHECK_MESSAGE(has(checked, "[OK] 4 keys in 4 masters."), checked);
  CHECK_MESSAGE(has(checked, "[OK] All nodes agree about slots configuration."), checked);
  CHECK_MESSAGE(has(checked, "[OK] All 16384 slots covered."), checked);
  const auto timed = nodes.shell("redis-benchmark -p $0 --cluster -q -n 2000 -c 8 -r 1000 -t set,get,incr,lpush,mset");
  CHECK_MESSAGE(has(timed, "Cluster has 4 master nodes"), timed);
  CHECK_MESSAGE(!has(timed, "WARNING"), timed);
  CHECK(nodes.call(peer_id{2}, {"DBSIZE"}).number > 1000);
}

TEST_CASE("shards: redis-py's RedisCluster counts exactly, while shards move") {
  work_through_moves(script("/usr/bin/python3", "cluster_python.py"));
}

TEST_CASE("shards: the cluster modes of ioredis and node-redis count exactly, while shards move") {
  NEEDS_NPM_PACKAGES();
  for (const auto* name : {"ioredis", "node-redis"}) {
    auto program = script("node", "cluster_node.js");
    program.words.emplace_back(name);
    work_through_moves(program);
  }
}

TEST_CASE("shards: a pipeline whose shard leaves gets no MOVED, and the next one does") {
  sharded_four nodes;
  auto client = resp_client::connect(nodes.door(), fault_patience);
  const std::vector<std::vector<std::string>> commands{{"BLPOP", "{b}list", "0"}, {"SET", "b", "1"}};
  std::future<std::vector<resp_reply>> replies;
  REQUIRE(comes_true([&] { // The pipeline gets MOVED at once while an election has given its shard to another node.
    if (!replies.valid() || replies.wait_for(duration{}) == std::future_status::ready)
      replies = std::async(std::launch::async, [&] { return client.call_all(commands, testing::longest_wait); });
    return has(nodes.info(peer_id{1}), "blocked_clients:1");
  }));
  nodes.run_tool({"shard", "move", std::to_string(shard_of(slot_of("b"))), "2"});
  REQUIRE(comes_true([&] { return nodes.shell("redis-cli -p $0 get b").starts_with("MOVED"); }));
  CHECK(nodes.call(peer_id{1}, {"RPUSH", "{b}list", "x"}).number == 1);
  CHECK(replies.get().back().is_ok());
  CHECK(comes_true([&] { return client.call({"GET", "b"}, fault_patience).is_error("MOVED"); }));
}

TEST_CASE("shards: BullMQ with a hash tag runs every job once, while its shard moves") {
  NEEDS_NPM_PACKAGES();
  sharded_four nodes;
  running_program running{script("node", "bullmq.js"), nodes, nodes.door(), {"cluster"}};
  running.await_opening();
  const auto jobs = [&] { return nodes.call(peer_id{1}, {"ZCARD", "{bull}:mail:completed"}).number; };
  for (const auto* group : {"1", "2", "3", "4", "1"}) {
    nodes.run_tool({"shard", "move", std::to_string(shard_of(slot_of("bull"))), group});
    CHECK(comes_true([&, before = jobs()] { return jobs() > before + 30; }));
  }
  running.close();
  running.await_success();
}

} // namespace troupe::cluster_tests
