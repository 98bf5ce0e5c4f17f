#include "tests/process/steady_client.hpp"
#include "tests/sharded/sharded_nodes.hpp"

#include <set>

namespace troupe::sharded_tests {

namespace {

/// Each letter is a founder with its zone, and `-` is one without a zone.
struct zoned_nodes : real_cluster {
  explicit zoned_nodes(std::string letters)
      : real_cluster{letters.size(), {"--sharded", "--repair-after", "3s"}}, zones{std::move(letters)} {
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

  outcome tool(words command) {
    command.insert(command.end(), {"--at", to_string(node(1).client)});
    return run_to_end(command, patience_for_moves);
  }

  nlohmann::json shards() { return nlohmann::json::parse(call(peer_id{1}, {"TROUPE", "STATUS"}).text).at("shards"); }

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
  zoned_nodes all{"aabbcc"};
  CHECK(all.sound_shards() == 256);
  CHECK(has(all.tool({"shard", "status"}).out, "zone c has nodes 5,6; its loss would stop no shard"));
  auto redis = text_client{all.node(1).client};
  std::vector<words> writes;
  writes.reserve(keys);
  for (int i = 0; i < keys; ++i)
    writes.push_back({"SET", "key:" + std::to_string(i), "key:" + std::to_string(i)});
  REQUIRE(std::ranges::all_of(redis.connection.call_all(writes, fault_patience), &resp_reply::is_ok));
  steady_client first{all.node(1).client, 500};
  steady_client second{all.node(4).client, 500};

  all.node(5).process.reset();
  all.node(6).process.reset();
  const auto written = first.written();
  CHECK(comes_true([&] { return has(all.tool({"status"}).out, "no connected node with room in a suitable zone"); }));
  CHECK(comes_true([&] { return first.written() > written + 100; }));
  check_filled(all.node(2).client, keys);
  all.run({5, 6});

  all.node(3).process.reset();
  REQUIRE_MESSAGE(comes_true([&] { return all.sound_shards(3) == 256; }, patience_for_moves), all.shards().dump(),
                  all.log_tails());
  CHECK_MESSAGE(first.stop().empty(), listed(first.stop()));
  CHECK_MESSAGE(second.stop().empty(), listed(second.stop()));
  require_end(all.tool({"shard", "rebalance", "--dry-run"}), 0, "nothing was changed");
  all.node(5).process.reset(); // Half of the shards now depend on their new copy.
  check_filled(all.node(1).client, keys);
}

TEST_CASE("shards: status warns of too few zones and of a node without one, and a dry run changes nothing") {
  zoned_nodes all{"aa-"};
  const auto status = all.tool({"status"}).out;
  CHECK_MESSAGE(has(status, "the loss of zone a would stop 256 shards: 0-255"), status);
  CHECK_MESSAGE(has(status, "there are too few zones for 3 replicas"), status);
  CHECK_MESSAGE(has(status, "node 3 has no zone"), status);

  for (const auto* shard : {"0", "1", "2", "3"})
    require_end(all.tool({"shard", "move", shard, "3"}), 0, "done");
  const auto before = all.shards();
  CHECK(before.at("pinned").size() == 4);
  require_end(all.tool({"shard", "rebalance", "--dry-run"}), 0, "nothing was changed");
  const auto plan = all.tool({"shard", "rebalance", "--dry-run", "--output", "json"});
  CHECK(nlohmann::json::parse(plan.out).at("to_move") > 0);
  CHECK(all.shards().at("configuration") == before.at("configuration"));
  require_end(all.tool({"shard", "status", "--dry-run"}), 2, "does not take it");
  require_end(all.tool({"shard", "repair", "1", "--dry-run"}), 2, "without --accept-loss it only says");
}

TEST_CASE("shards: status warns of a zone with half of the voters, and its loss stops no key") {
  zoned_nodes all{"abcc"};
  const auto status = all.tool({"status"}).out;
  CHECK_MESSAGE(has(status, "the loss of zone c would stop group 0"), status);
  steady_client client{all.node(1).client, 500};
  all.node(3).process.reset();
  all.node(4).process.reset();
  const auto written = client.written();
  CHECK(comes_true([&] { return client.written() > written + 1000; }));
  CHECK_MESSAGE(client.stop().empty(), listed(client.stop()));
}

} // namespace troupe::sharded_tests
