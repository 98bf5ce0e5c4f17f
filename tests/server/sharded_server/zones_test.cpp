#include "tests/server/process/steady_client.hpp"
#include "tests/server/sharded_server/sharded_nodes.hpp"

#include <set>

namespace troupe::sharded_tests {

namespace {

/// Each letter is a founder with its zone, and `-` is one without a zone.
struct zoned_nodes : real_cluster {
  explicit zoned_nodes(std::string letters, const std::string& repair_after = "off")
      : real_cluster{letters.size(), {"--sharded", "--repair-after", repair_after}}, zones{std::move(letters)} {
    std::vector<std::uint64_t> all;
    while (all.size() < zones.size())
      all.push_back(all.size() + 1);
    run(all);
  }

  demo_cluster::member& node(std::uint64_t id) { return cluster.at(peer_id{id}); }

  /// Starts these nodes, and waits until every shard has all its replicas.
  void run(const std::vector<std::uint64_t>& ids) {
    for (const auto id : ids) {
      auto flags = cluster.flags(node(id));
      if (zones.at(id - 1) != '-')
        flags.insert(flags.end(), {"--zone", zones.substr(id - 1, 1)});
      std::string why;
      node(id).process = child_process::start(troupe_program, flags, node(id).log, {}, why);
      REQUIRE_MESSAGE(node(id).process, why);
    }
    for (const auto id : ids)
      REQUIRE_MESSAGE(node(id).process->read_line(std::chrono::seconds{60}), log_tails());
    require_end(tool({"status", "--wait", "--timeout", "500s"}), 0);
  }

  program_end tool(words command) {
    command.insert(command.end(), {"--at", to_string(node(1).client)});
    return run_to_end(command, patience_for_moves);
  }

  program_end await_end(words command, int code, const std::string& text) {
    return await_tool_end(node(1).client, std::move(command), code, text);
  }

  void await_problem(const std::string& text) {
    std::string status;
    CHECK_MESSAGE(comes_true([&] { return has(status = tool({"status"}).out, text); }), text, status);
  }

  nlohmann::json shards() { return status_at(node(1).client).at("shards"); }

  /// Writes what `check_filled` reads. No write may fail.
  void fill(int keys) {
    std::vector<words> writes;
    writes.reserve(static_cast<std::size_t>(keys));
    for (int i = 0; i < keys; ++i)
      writes.push_back({"SET", "key:" + std::to_string(i), "key:" + std::to_string(i)});
    for (const auto& reply : text_client{node(1).client}.connection.call_all(writes, fault_patience))
      REQUIRE(shown(reply) == "OK");
  }

  /// Returns how many shards have their replicas in three zones, and none at the node `lost`.
  int sound_shards(std::uint64_t lost = 0) {
    int count = 0;
    const auto now = shards();
    for (const auto& group : now.at("groups")) {
      std::set<char> used;
      for (const auto id : group.at("members").get<std::vector<std::uint64_t>>())
        if (id != lost)
          used.insert(zones.at(id - 1));
      count += used.size() == 3 ? group.at("shards").get<int>() : 0;
    }
    return count;
  }

  std::string zones;
};

} // namespace

TEST_CASE("shards: six nodes lose a zone without an error, and then regain the copies of a dead node unattended") {
  constexpr int keys = 1000;
  zoned_nodes all{"aabbcc", "3s"};
  CHECK(all.sound_shards() == 256);
  all.await_end({"shard", "status"}, 0, "zone c has nodes 5,6; its loss would stop no shard");
  all.fill(keys);
  steady_client first{all.node(1).client, 500};
  steady_client second{all.node(4).client, 500};

  all.node(5).process.reset();
  all.node(6).process.reset();
  const auto written = first.written();
  all.await_problem("no connected node with room in a suitable zone");
  all.await_end({"shard", "status"}, 0, "zone a has nodes 1,2; its loss would stop shards 0-255");
  CHECK(comes_true([&] { return first.written() > written + 100; }));
  check_filled(all.node(2).client, keys);
  all.run({5, 6});

  all.node(3).process.reset();
  REQUIRE_MESSAGE(comes_true([&] { return all.sound_shards(3) == 256; }, patience_for_moves), all.shards().dump(),
                  all.log_tails());
  CHECK_MESSAGE(first.stop().empty(), listed(first.stop()));
  CHECK_MESSAGE(second.stop().empty(), listed(second.stop()));
  all.await_end({"shard", "rebalance", "--dry-run"}, 0, "nothing was changed");
  all.node(5).process.reset(); // Half of the shards now depend on their new copy.
  check_filled(all.node(1).client, keys);
}

TEST_CASE("shards: status warns of too few zones and of a node without one, and a dry run changes nothing") {
  zoned_nodes all{"aa-"};
  all.await_problem("the loss of zone a would stop 256 shards: 0-255");
  all.await_problem("there are too few zones for 3 replicas");
  all.await_problem("node 3 has no zone");

  for (const auto* shard : {"0", "1", "2", "3"})
    all.await_end({"shard", "move", shard, "3"}, 0, "done");
  const auto before = all.shards();
  CHECK(before.at("pinned").size() == 4);
  all.await_end({"shard", "rebalance", "--dry-run"}, 0, "nothing was changed");
  const auto plan = all.await_end({"shard", "rebalance", "--dry-run", "--output", "json"}, 0, "to_move");
  CHECK(nlohmann::json::parse(plan.out).at("to_move") > 0);
  CHECK(all.shards().at("configuration") == before.at("configuration"));
  require_end(all.tool({"shard", "status", "--dry-run"}), 2, "does not take it");
  require_end(all.tool({"shard", "repair", "1", "--dry-run"}), 2, "without --accept-loss it only says");
}

TEST_CASE("shards: status warns of a zone with half of the voters, and its loss stops no key") {
  zoned_nodes all{"abcc"};
  all.await_problem("the loss of zone c would stop group 0");
  steady_client client{all.node(1).client, 500};
  all.node(3).process.reset();
  all.node(4).process.reset();
  REQUIRE(comes_true([&] { return all.await_status(peer_id{1}).leader == nobody; }));
  const auto written = client.written();
  all.fill(1000);
  check_filled(all.node(2).client, 1000);
  CHECK(comes_true([&] { return client.written() > written + 10; }));
  CHECK_MESSAGE(client.stop().empty(), listed(client.stop()));
}

} // namespace troupe::sharded_tests
