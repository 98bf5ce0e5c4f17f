// Real nodes as a cache.
#include "tests/server/process/real_cluster.hpp"

namespace troupe::eviction_test {

namespace {

/// The limit has room for about as many keys.
constexpr int keys_of_limit = 4000;

std::int64_t info_number(real_cluster& nodes, peer_id at, const std::string& field) {
  const auto text = nodes.info(at);
  const auto found = text.find('\n' + field);
  return found == std::string::npos ? 0 : std::stoll(text.substr(found + 1 + field.size()));
}

/// Writes in one pipeline, by default twice the limit. Returns how many writes got OOM.
std::ptrdiff_t flood(real_cluster& nodes, peer_id at, const std::string& prefix, int keys = 2 * keys_of_limit) {
  std::vector<std::vector<std::string>> writes;
  writes.reserve(static_cast<std::size_t>(keys));
  for (int i = 0; i < keys; ++i)
    writes.push_back({"SET", prefix + std::to_string(i), std::string(10'000, 'v')});
  const auto replies =
      resp_client::connect(nodes.cluster.at(at).client, fault_patience).call_all(writes, fault_patience);
  CHECK_MESSAGE(std::ranges::none_of(replies, &resp_reply::is_lost), nodes.log_tails());
  return std::ranges::count_if(replies, [](const resp_reply& each) { return each.is_error("OOM"); });
}

// INFO would count the keys of a replica that may lag.
void check_filled(real_cluster& nodes, peer_id at) {
  resp_reply keys;
  CHECK(comes_true([&] {
    keys = nodes.call(at, {"DBSIZE"});
    return keys.what == resp_reply::kind::integer && keys.number < 3 * keys_of_limit / 2;
  }));
  CHECK_MESSAGE(keys.number > keys_of_limit / 3, nodes.log_tails());
}

/// Plays rounds, since a subscription ends when its node installs a snapshot.
void check_event_of_eviction(real_cluster& nodes, peer_id at) {
  const std::string channel = "__keyevent@0__:evicted";
  int round = 0;
  CHECK(comes_true([&] {
    auto subscriber = resp_client::connect(nodes.cluster.at(at).client, fault_patience);
    if (subscriber.call({"SUBSCRIBE", channel}, fault_patience).elements.size() != 3)
      return false;
    CHECK(flood(nodes, at, "round" + std::to_string(++round) + ':', keys_of_limit / 8) == 0);
    return has(subscriber.receive_bytes(std::chrono::seconds{2}), channel);
  }));
}

} // namespace

TEST_CASE("Snapshots during eviction do not empty the cache, and it goes on evicting after a failover") {
  real_cluster three{3, {"--max-memory", "40MiB", "--snapshot-log-size", "4MiB", "--log-window", "4MiB"}};
  three.start_all();
  const auto leader = three.await_level();
  const auto follower = three.other_than(leader);
  REQUIRE(comes_true([&] {
    return three.call(follower, {"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"}).is_ok();
  }));
  REQUIRE(three.call(follower, {"CONFIG", "SET", "notify-keyspace-events", "Ee"}).is_ok());

  CHECK(flood(three, follower, "a") == 0);
  CHECK(comes_true([&] { return info_number(three, leader, "raft_snapshot_index:") > 0; }));
  check_filled(three, leader);
  check_event_of_eviction(three, follower);

  const auto deposed = three.await_leader();
  three.cluster.kill_hard(deposed);
  const auto next = three.await_leader(deposed);
  check_filled(three, next);
  const auto evicted = info_number(three, next, "evicted_keys:");
  CHECK(flood(three, next, "b") == 0);
  check_filled(three, next);
  CHECK(comes_true([&] { return info_number(three, next, "evicted_keys:") > evicted + keys_of_limit; }));
  CHECK(comes_true([&] {
    return info_number(three, next, "db0:keys=") == info_number(three, three.other_than(deposed, next), "db0:keys=");
  }));
}

TEST_CASE("A value larger than the limit evicts nothing") {
  real_cluster one{1, {"--max-memory", "28MiB", "--max-memory-policy", "allkeys-lru"}};
  one.start_all();
  const auto id = one.await_level();
  one.set(id, "key", "v");
  CHECK(one.call(id, {"SET", "large", std::string(std::size_t{32} << 20, 'x')}).is_error("OOM"));
  CHECK(comes_true([&] { return info_number(one, id, "used_memory:") < 20'000'000; }));
  CHECK(one.get(id, "key") == "v");
}

TEST_CASE("A restore fails if another node's limit has evicted keys") {
  real_cluster two{2, {"--max-memory-policy", "allkeys-random"}};
  two.start_all();
  const auto leader = two.await_level();
  const auto at = to_string(two.cluster.at(leader).client);
  const auto file = two.scratch / "backup.rdb";
  REQUIRE(flood(two, leader, "a") == 0);
  REQUIRE(run_to_end({"backup", "--at", at, file}).end.words() == "exit code 0");
  REQUIRE(two.call(two.other_than(leader), {"CONFIG", "SET", "maxmemory", "40mb"}).is_ok());
  check_filled(two, leader);
  const auto restored = run_to_end({"restore", "--at", at, "--replace", file});
  CHECK(restored.end.words() == "exit code 1");
  CHECK_MESSAGE(restored.err.find("has evicted") != std::string::npos, restored.err);
}

} // namespace troupe::eviction_test
