#include "tests/server/sharded_server/sharded_nodes.hpp"
#include "tests/support/sanitized.hpp"

#include <array>
#include <fstream>
#include <future>

namespace troupe::sharded_tests {

namespace {

std::string key_in(unsigned shard) {
  for (int i = 0;; ++i)
    if (auto key = "probe:" + std::to_string(i); shard_of(slot_of(key)) == shard)
      return key;
}

std::int64_t peak_resident_kib(const child_process& process) {
  std::ifstream status{"/proc/" + std::to_string(process.id()) + "/status"};
  std::string word;
  while (status >> word && word != "VmHWM:") {
  }
  std::int64_t kib = 0;
  REQUIRE(static_cast<bool>(status >> kib));
  return kib;
}

} // namespace

TEST_CASE("shards: each bad change is refused by its cause, and nothing is lost") {
  sharded_nodes all;
  all.fill(500);
  require_end(all.tool(1, {"shard", "move", "3", "9"}), 1, "there is no group 9");
  require_end(all.tool(1, {"shard", "move", "256", "1"}), 2, "255");
  require_end(all.tool(1, {"member", "remove", "3"}), 1, "each shard needs 3 nodes");
  CHECK(has(all.ask(1, {"RAFT.NODE", "REMOVE", "3"}).text, "holds shards"));

  REQUIRE(all.ask(2, {"CONFIG", "SET", "maxmemory", "1"}).is_ok());
  REQUIRE(comes_true([&] { return all.ask(1, {"SET", "probe", "1"}).is_error("OOM"); }));
  require_end(all.tool(1, {"shard", "move", "3", "2"}), 1, "has a member whose memory or disk is full");
  CHECK(has(all.tool(3, {"status"}).out, "node 2 is over its memory limit"));
  REQUIRE(all.ask(2, {"CONFIG", "SET", "maxmemory", "0"}).is_ok());
  REQUIRE(comes_true([&] { return all.ask(1, {"SET", "probe", "1"}).is_ok(); }));

  all.invite(4, 1);
  require_end(all.tool(1, {"shard", "rebalance"}), 1, "node 4 would get shards, but is not connected");
  all.run(4, all.with_ticket(4));
  CHECK(comes_true([&] { return has(all.tool(1, {"status"}).out, "node 4 holds no shards"); }));
  const auto replies = all.client(1).connection.call_all(
      {{"TROUPE", "SHARD", "REBALANCE"}, {"TROUPE", "SHARD", "REBALANCE"}}, fault_patience);
  CHECK(replies[0].text == "2");
  CHECK(has(replies[1].text, "a rebalance is under way"));
  REQUIRE(comes_true([&] { return all.shards(1).at("configuration") >= 2; }));
  all.await_moves(1);
  check_filled(all.node(4).client, 500);
}

TEST_CASE("shards: troupe transfer hands over one group, or all groups of a node") {
  sharded_nodes all;
  all.await_end(1, {"transfer", "--group", "9"}, 1, "there is no group 9");
  all.await_end(1, {"transfer", "--from", "7"}, 1, "node 7 is not connected");
  require_end(all.tool(1, {"transfer", "--from", "1", "--to", "2"}), 2, "neither --group nor --to");
  all.await_end(1, {"transfer", "--group", "2", "--to", "4"}, 1, "node 4 is no member of group 2");
  // An election may undo a transfer before the test looks. Then it is repeated.
  REQUIRE(comes_true([&] {
    all.await_end(1, {"transfer", "--group", "2", "--to", "3"}, 0, "node 3 leads group 2");
    return all.shards(1).at("groups").at(1).at("leader") == 3;
  }));
  CHECK(comes_true([&] {
    all.await_end(1, {"transfer", "--from", "3"}, 0);
    const auto groups = all.shards(1).at("groups");
    return std::all_of(groups.begin(), groups.end(),
                       [](const nlohmann::json& each) { return each.at("leader") == 1 || each.at("leader") == 2; });
  }));
}

TEST_CASE("shards: a node in both groups of a move keeps no second copy of the shard") {
  constexpr int keys = 256;
  constexpr int value_kib = 256;
  sharded_nodes all{3, {"--log-window", "4MiB"}};
  const auto value_bytes = std::to_string(value_kib * 1024);
  auto client = all.client(1);
  for (int i = 0; i < keys; ++i)
    REQUIRE(client({"SETRANGE", "{large}" + std::to_string(i), value_bytes, "x"})
            == std::to_string(value_kib * 1024 + 1));
  all.await_all(1);
  std::array<std::int64_t, 3> grown_kib{};
  for (std::size_t i = 0; i < grown_kib.size(); ++i)
    grown_kib[i] = -peak_resident_kib(*all.node(i + 1).process);
  const auto shard = shard_of(slot_of("large"));
  all.await_end(1, {"shard", "move", std::to_string(shard), shard < 86 ? "2" : "1"}, 0, "done");
  all.await_all(1);
  for (std::size_t i = 0; i < grown_kib.size(); ++i)
    grown_kib[i] += peak_resident_kib(*all.node(i + 1).process);
  // A log holds what its disk has not synced. Only one node can lag at a time, so two lag by half the shard at most.
  std::ranges::sort(grown_kib);
  MESSAGE("the peaks have grown by ", grown_kib[0], ", ", grown_kib[1], " and ", grown_kib[2], " KiB");
  if (!testing::is_sanitized()) {
    CHECK(grown_kib[1] < keys * value_kib);
  }
  CHECK(client({"APPEND", "{large}0", "y"}) == std::to_string(value_kib * 1024 + 2));
}

TEST_CASE("shards: a node whose --sharded differs from its disk or its cluster is refused") {
  sharded_nodes all;
  all.fill(100);
  all.node(3).process.reset();
  auto flags = all.cluster.flags(all.node(3));
  std::erase(flags, "--sharded");
  require_end(run_to_end(flags), 5, "shards");
  all.start(peer_id{3});
  check_filled(all.node(3).client, 100);

  growing_cluster plain{1};
  require_end(plain.tool(1, {"shard", "status"}), 1, "this cluster is not sharded");
  plain.invite(2, 1);
  require_end(run_to_end(plain.with_ticket(2, {"--sharded"})), 2, "is for a cluster that is not sharded");
  plain.node(1).process.reset();
  flags = plain.cluster.flags(plain.node(1));
  flags.emplace_back("--sharded");
  require_end(run_to_end(flags), 2, "too few nodes for --sharded");
}

TEST_CASE("shards: status, INFO and troupe log show the groups, and a group without a quorum stops only its shards") {
  sharded_nodes all{5, {"--client-deadline", "2s"}};
  all.fill(200);
  const auto table = all.tool(4, {"shard", "status"}).out;
  CHECK_MESSAGE(has(table, "1      1,2,3"), table);
  CHECK_MESSAGE(has(table, "5      5,1,2"), table);
  CHECK(has(all.ask(4, {"INFO", "cluster"}).text, "shards:256"));
  for (const std::uint64_t id : {2, 3})
    all.node(id).process.reset();
  CHECK(comes_true(
      [&] { return has(all.tool(5, {"status"}).out, "group 2 has no leader, so its 51 shards do not serve"); }));
  all.await_end(5, {"shard", "status"}, 3, "it needs 2 of the nodes 2, 3, 4");
  CHECK(comes_true([&] { return all.shards(5).at("down") == 103; }));
  CHECK(comes_true([&] { return has(all.tool(5, {"status"}).err, "warning: 103 of 256 shards are down"); }));
  CHECK(comes_true([&] {
    return has(all.tool(5, {"backup", all.scratch / "part.rdb", "--timeout", "1s"}).err, "shard 0");
  }));
  require_end(run_to_end({"log", "dump", all.node(2).data_directory}), 0, "group=5");

  auto redis = all.client(1);
  CHECK(comes_true([&] { return redis({"SET", key_in(200), "1"}) == "OK"; }));
  CHECK(redis({"WATCH", key_in(60)}).starts_with("CLUSTERDOWN the group of shard 60"));
  CHECK(comes_true([&] { return redis({"WATCH", key_in(200)}) == "OK"; }));
  all.node(4).process.reset(); // Group 0 has no majority now, and group 5 has nodes 5 and 1.
  CHECK(comes_true([&] { return redis({"PUBLISH", "news", "lost"}).starts_with("CLUSTERDOWN"); }));
  CHECK(comes_true([&] { return redis({"SET", key_in(250), "1"}) == "OK"; }));
  all.start(peer_id{4});
  all.start(peer_id{2});
  CHECK(comes_true([&] { return redis({"DBSIZE"}) == "202"; }));
}

TEST_CASE("shards: commands that wait for a group that is down take no memory from the others") {
  constexpr std::size_t limit = std::size_t{32} << 20; // An empty node needs half of it.
  sharded_nodes all{5, {"--client-deadline", "600s"}};
  for (const std::uint64_t id : {2, 3})
    all.node(id).process.reset();
  REQUIRE(comes_true([&] { return all.shards(5).at("down") == 103; }));
  const auto waits_beyond_limit = [&] {
    return status_at(all.node(5).client).at("memory_held_by").at("client_input") >= limit;
  };
  auto waiting = all.client(5);
  const words command{"SET", key_in(60), std::string(65'536, 'x')};
  for (std::size_t sent = 0; sent < limit; sent += command.back().size())
    waiting.connection.send(command, fault_patience);
  REQUIRE(comes_true(waits_beyond_limit));

  // Only a measurement from now on can end the refusals.
  const auto write = [&] { return all.ask(5, {"SET", key_in(250), "1"}); };
  REQUIRE(all.ask(5, {"CONFIG", "SET", "maxmemory", "1"}).is_ok());
  REQUIRE(comes_true([&] { return write().is_error("OOM"); }));
  REQUIRE(all.ask(5, {"CONFIG", "SET", "maxmemory", std::to_string(limit)}).is_ok());
  CHECK_MESSAGE(comes_true([&] { return write().is_ok(); }), all.log_tails());
  CHECK(waits_beyond_limit());
}

TEST_CASE("shards: INFO counts the lease reads of data groups, and troupe shard reads a node's file") {
  sharded_nodes all{3, {"--read-lease", "200ms"}};
  const auto lease_reads = [&] {
    const auto info = all.ask(1, {"INFO", "raft"}).text;
    return std::stoi(info.substr(info.find(':', info.find("raft_lease_reads")) + 1));
  };
  auto redis = all.client(1);
  CHECK(comes_true([&] {
    for (int i = 0; i < 100; ++i)
      redis({"GET", std::to_string(i)});
    return lease_reads() > 200;
  }));
  std::ofstream{all.scratch / "node.toml"} << "id = 1\nclient = \"" << to_string(all.node(1).client) << "\"\n";
  require_end(run_to_end({"shard", "status", "--config", all.scratch / "node.toml"}), 0, "1,2,3");
}

TEST_CASE("shards: of two replacements at once, one is refused") {
  sharded_nodes all{5};
  all.fill(200);
  auto asked = std::async(std::launch::async, [&] { return all.ask(1, {"TROUPE", "MEMBER", "REPLACE", "2"}); });
  const auto second = all.ask(5, {"TROUPE", "MEMBER", "REPLACE", "3"});
  const auto first = asked.get();
  // The refusal is UNCERTAIN if its request has logged the founders, or a former leader has not replied to it.
  const auto is_refused = [](const auto& reply) { return reply.is_error("ERR") || reply.is_error("UNCERTAIN"); };
  CHECK_MESSAGE(is_refused(first) != is_refused(second), first.text, "\n", second.text);
  check_filled(all.node(4).client, 200);
}

TEST_CASE(
    "shards: nodes at their memory limit spread to a new one, and then delete the old groups with their snapshots") {
  sharded_nodes all{3, {"--snapshot-log-entries", "300"}};
  all.fill(3000);
  const auto replica = all.node(1).data_directory + "/groups/2";
  REQUIRE(comes_true([&] { return std::filesystem::exists(replica + "/snapshots"); }));
  all.join(4, 1);
  all.await_all(4);
  for (std::uint64_t id = 1; id <= 3; ++id)
    REQUIRE(all.ask(id, {"CONFIG", "SET", "maxmemory", "1"}).is_ok());
  REQUIRE(comes_true([&] { return all.ask(4, {"SET", "probe", "1"}).is_error("OOM"); }));
  require_end(all.tool(4, {"shard", "rebalance"}), 0, "done");
  CHECK(comes_true([&] { return !std::filesystem::exists(replica); }, patience_for_moves));
  all.kill_all();
  all.start_all();
  all.await_all(1);
  check_filled(all.node(4).client, 3000);
}

TEST_CASE("shards: a backup moves keys and functions into an unsharded cluster, and back") {
  constexpr int keys = 2000;
  sharded_nodes sharded;
  growing_cluster plain{1};
  sharded.fill(keys);
  auto redis = sharded.client(2);
  REQUIRE(redis({"FUNCTION", "LOAD", "#!lua name=f\nredis.register_function('seven', function() return 7 end)"})
          == "f");
  REQUIRE(redis({"SELECT", "5"}) == "OK");
  REQUIRE(redis({"HSET", "hash", "field", "value"}) == "1");
  const auto there = sharded.scratch / "there.rdb";
  const auto back = sharded.scratch / "back.rdb";
  require_end(sharded.tool(1, {"backup", there}), 0, "backup of 2001 keys in 256 shards");
  require_end(run_to_end({"backup", "--verify", there}), 0);
  require_end(plain.tool(1, {"restore", there}), 0);
  check_filled(plain.node(1).client, keys);

  require_end(plain.tool(1, {"backup", back}), 0);
  REQUIRE(redis({"FLUSHALL"}) == "OK");
  REQUIRE(redis({"FUNCTION", "FLUSH"}) == "OK");
  require_end(sharded.tool(3, {"restore", back}), 0);
  check_filled(sharded.node(2).client, keys);
  CHECK(redis({"HGETALL", "hash"}) == "[field value]");
  CHECK(redis({"FCALL", "seven", "0"}) == "7");
}

TEST_CASE("shards: recover --to-backup saves all keys of a cluster that was killed while shards moved") {
  constexpr int keys = 2000;
  sharded_nodes all{3, {"--snapshot-log-entries", "500"}};
  all.fill(keys);
  all.join(4, 1);
  REQUIRE(all.ask(1, {"TROUPE", "SHARD", "REBALANCE"}).text == "2");
  REQUIRE(comes_true([&] {
    const auto now = all.shards(1);
    return now.at("configuration") >= 2 && now.at("to_move") < 150;
  }));
  all.kill_all();
  all.node(4).process.reset();
  const auto file = all.scratch / "saved.rdb";
  const auto directory = [&](std::uint64_t id) { return all.node(id).data_directory; };
  require_end(run_to_end({"recover", "--to", all.scratch / "new", directory(1), directory(2)}), 2, "--to-backup");
  require_end(run_to_end({"recover", "--to-backup", file, directory(1), directory(2)}), 4,
              "look for the disk of node 3 or 4");
  CHECK_FALSE(std::filesystem::exists(file));
  require_end(run_to_end({"recover", "--dry-run", directory(1), directory(2)}), 4, "look for the disk of node 3 or 4");
  require_end(run_to_end({"recover", "--dry-run", directory(1), directory(2), directory(4)}), 0, "2 sound copies of 3");
  require_end(run_to_end({"recover", "--to-backup", file, directory(1), directory(2), directory(4)}), 0, "2000 keys");
  growing_cluster plain{1};
  require_end(plain.tool(1, {"restore", file}), 0);
  check_filled(plain.node(1).client, keys);
  for (const std::string log : {"/log", "/groups/1"}) {
    REQUIRE(std::filesystem::remove(directory(2) + log + "/votes"));
    require_end(run_to_end({"recover", "--dry-run", directory(1), directory(2)}), 4, directory(2) + log + "/votes");
  }
}

TEST_CASE("shards: recover does not count the older copy of a disk") {
  sharded_nodes all;
  const auto copy = all.scratch / "copy";
  all.node(2).process.reset();
  std::filesystem::copy(all.node(2).data_directory, copy, std::filesystem::copy_options::recursive);
  all.start(peer_id{2});
  all.await_all(1);
  all.fill(100);
  all.kill_all();
  require_end(run_to_end({"recover", "--dry-run", all.node(1).data_directory, all.node(2).data_directory, copy}), 0,
              "copy is an older copy");
  std::filesystem::remove(all.node(2).data_directory + "/groups/list");
  require_end(run_to_end({"recover", "--dry-run", all.node(1).data_directory, all.node(2).data_directory, copy}), 4,
              "group 1: 1 sound copies of 3");
}

TEST_CASE("shards: troupe demo --sharded --once loses nothing") {
  testing::reserve_demo_ports();
  require_end(run_to_end({"demo", "--sharded", "--once", "--client-port", "0"}), 0);
}

} // namespace troupe::sharded_tests
