// A sharded cluster as a cache.
#include "tests/server/sharded_server/sharded_nodes.hpp"

namespace troupe::sharded_tests {

namespace {

constexpr int keys_of_flood = 2000;

/// Writes about twice what the nodes have room for.
void flood_cache(sharded_nodes& nodes, const std::string& prefix) {
  std::vector<words> writes;
  writes.reserve(keys_of_flood);
  for (int i = 0; i < keys_of_flood; ++i)
    writes.push_back({"SETRANGE", prefix + std::to_string(i), "99999", "x"});
  for (const auto& reply : nodes.client(2).connection.call_all(writes, fault_patience))
    REQUIRE_MESSAGE(shown(reply) == "100000", nodes.log_tails());
}

} // namespace

TEST_CASE("A sharded cache evicts in all its groups, and moves a shard while it is full") {
  sharded_nodes three{3, {"--max-memory", "96MiB", "--max-memory-policy", "allkeys-lru"}};
  three.await_moves(1);
  const auto is_filled = [&] {
    const auto keys = three.ask(1, {"DBSIZE"}).number;
    return keys > keys_of_flood / 4 && keys < keys_of_flood / 2;
  };
  flood_cache(three, "a");
  CHECK_MESSAGE(comes_true(is_filled), three.log_tails());
  // A move is refused for as long as eviction lags behind the flood.
  const auto shard = std::to_string(shard_of(slot_of("a0")));
  for (const auto* group : {"1", "2", "3"}) {
    const auto has_moved = [&] { return three.tool(1, {"shard", "move", shard, group}).end.words() == "exit code 0"; };
    REQUIRE_MESSAGE(comes_true(has_moved), three.log_tails());
  }
  flood_cache(three, "b");
  CHECK_MESSAGE(comes_true(is_filled), three.log_tails());
}

TEST_CASE("A full sharded cache evicts other keys for a large value") {
  sharded_nodes three{3, {"--max-memory", "96MiB", "--max-memory-policy", "allkeys-lru"}};
  three.await_moves(1);
  flood_cache(three, "a");
  auto client = three.client(1);
  const std::vector<words> commands{{"SETRANGE", "large", "44999999", "x"}, {"STRLEN", "large"}};
  const auto is_stored = [&] { // On a busy machine, eviction can take longer than the write waits.
    return shown(client.connection.call_all(commands, fault_patience).back()) == "45000000";
  };
  CHECK_MESSAGE(comes_true(is_stored), three.log_tails());
  // The limit has room for 556 other keys.
  CHECK_MESSAGE(comes_true([&] { return three.ask(1, {"DBSIZE"}).number < 556; }), three.log_tails());
  CHECK(three.ask(1, {"DBSIZE"}).number > 1);
}

} // namespace troupe::sharded_tests
