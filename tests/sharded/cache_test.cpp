// A sharded cluster as a cache.
#include "tests/sharded/sharded_nodes.hpp"

#include <utility>

namespace troupe::sharded_tests {

namespace {

constexpr int keys_of_flood = 1200;

/// Writes about twice what the nodes have room for.
void flood_cache(sharded_nodes& nodes, const std::string& prefix) {
  std::vector<words> writes;
  writes.reserve(keys_of_flood);
  for (int i = 0; i < keys_of_flood; ++i)
    writes.push_back({"SETRANGE", prefix + std::to_string(i), "99999", "x"});
  // Eviction pauses while a snapshot keeps too many evicted values. Writes that are under way then get OOM.
  const auto are_all_written = [&] {
    const auto sent = std::exchange(writes, {});
    const auto replies = nodes.client(2).connection.call_all(sent, fault_patience);
    for (std::size_t i = 0; i < sent.size(); ++i) {
      if (replies.at(i).is_error("OOM"))
        writes.push_back(sent[i]);
      else
        REQUIRE(shown(replies[i]) == "100000");
    }
    return writes.empty();
  };
  REQUIRE_MESSAGE(comes_true(are_all_written), nodes.log_tails());
}

} // namespace

TEST_CASE("A sharded cache evicts in all its groups, and moves a shard while it is full") {
  sharded_nodes three{3, {"--max-memory", "96MiB", "--max-memory-policy", "allkeys-lru"}};
  three.await_moves(1);
  const auto is_filled = [&] {
    const auto keys = three.ask(1, {"DBSIZE"}).number;
    return keys > keys_of_flood / 8 && keys < 3 * keys_of_flood / 4;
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

TEST_CASE("A full sharded cache evicts other keys for a value beyond its group's margin") {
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

TEST_CASE("A sharded node leaves its logs out of its used memory as soon as they grow") {
  sharded_nodes three{3, {"--max-memory", "96MiB", "--max-memory-policy", "allkeys-lru"}};
  three.await_moves(1);
  constexpr int value_bytes = 500'000;
  const words write{"SET", "k", std::string(value_bytes, 'v')};
  REQUIRE(comes_true([&] { return three.ask(1, write).is_ok(); }));
  std::string info;
  REQUIRE(comes_true([&] {
    info = three.ask(1, {"INFO"}).text;
    return info.find("db0:keys=1") != std::string::npos;
  }));
  const std::string field = "mem_not_counted_for_evict:";
  CHECK(std::stoll(info.substr(info.find(field) + field.size())) >= value_bytes);
}

} // namespace troupe::sharded_tests
