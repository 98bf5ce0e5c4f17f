// Values as large as a node takes by default.
#include "tests/server/clients/hostile.hpp"

#include <deque>

using namespace troupe;

namespace {

std::uint64_t resident_bytes(served_cluster& nodes) {
  const auto info = nodes.call(nodes.leader, {"INFO", "memory"}).text;
  const std::string field = "used_memory_rss:";
  return std::stoull(info.substr(info.find(field) + field.size()));
}

/// Writes and reads 32 MiB through leader and follower. Returns the result of a probe of the leader.
std::int64_t pass_large_values(served_cluster& three) {
  auto probe = probe_of(three);
  for (const auto writer : {three.follower, three.leader}) {
    const auto value = std::string(std::size_t{32} << 20, writer == three.leader ? 'l' : 'f');
    const auto last_before = three.leader_status().last.value();
    const auto written = three.call(writer, {"SET", "large", value});
    REQUIRE_MESSAGE(written.is_ok(), written.text);
    CHECK(three.leader_status().last.value() >= last_before + 32); // In pieces, between which heartbeats pass.
    for (const auto reader : {three.follower, three.leader}) {
      const auto read = three.call(reader, {"GET", "large"});
      REQUIRE_MESSAGE(read.what == resp_reply::kind::bulk, read.text);
      CHECK((read.text == value)); // Not shown if it fails.
    }
  }
  return probe.finish();
}

} // namespace

TEST_CASE("values of 32 MiB are written and read through leader and follower, and the leader stays") {
  auto three = served_cluster{{"--segment-size", "64MiB"}}; // The default of a node.
  constexpr int shortest_election_timeout = 500;            // Likewise.
  // The probe also counts the leader's snapshots, when a busy follower delays a read.
  auto milliseconds = pass_large_values(three);
  for (int round = 2; round <= 5 && milliseconds >= shortest_election_timeout; ++round)
    milliseconds = pass_large_values(three);
  CHECK(milliseconds < shortest_election_timeout);
  three.check_same_leader();
}

TEST_CASE("a large value that is under way outlives snapshots and a follower's restart, and others are served") {
  auto three = served_cluster{{"--upload-rate", "1MiB", "--snapshot-log-size", "256KiB", "--segment-size", "1MiB"}};
  std::string value;
  while (value.size() < std::size_t{12} << 20) // Under way for 12 seconds.
    value += std::to_string(value.size());
  REQUIRE(three.call(three.leader, {"SET", "large", "old"}).is_ok());
  raw_connection writer{three.port(three.leader)};
  writer.say("*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$" + std::to_string(value.size()) + "\r\n" + value + "\r\n");
  bool was_restarted = false;
  const auto deadline = std::chrono::steady_clock::now() + testing::longest_wait;
  while (three.call(three.leader, {"STRLEN", "large"}).number == 3) {
    REQUIRE(std::chrono::steady_clock::now() < deadline);
    ::usleep(5000);
    if (was_restarted || three.call(three.follower, {"INFO"}).text.find("raft_snapshot_index:0") != std::string::npos)
      continue;
    three.cluster.kill_hard(three.follower);
    REQUIRE_FALSE(three.cluster.start(three.follower, std::chrono::seconds{30}));
    was_restarted = true;
  }
  CHECK(was_restarted);
  CHECK_EQ(writer.hear(5), "+OK\r\n");
  for (const auto reader : {three.leader, three.follower})
    CHECK((three.call(reader, {"GET", "large"}).text == value)); // Not shown if it fails.
}

TEST_CASE("RESP3 connections that have each read a large value do not keep room for it") {
  auto one = served_cluster{{}, 1};
  constexpr std::size_t value_bytes = std::size_t{2} << 20;
  REQUIRE(one.call(one.leader, {"SET", "large", std::string(value_bytes, 'x')}).is_ok());
  const auto before = resident_bytes(one);
  std::deque<raw_connection> idle;
  for (int i = 0; i < 60; ++i) {
    auto& client = idle.emplace_back(one.port(one.leader));
    client.say("CLIENT REPLY SKIP\r\nHELLO 3\r\nGET large\r\n");
    REQUIRE(client.hear(value_bytes + 12).ends_with("x\r\n"));
  }
  CHECK_LT(resident_bytes(one), before + 20 * value_bytes);
}

TEST_CASE("clients that are in the middle of the same large value share it with the store") {
  auto one = served_cluster{{}, 1};
  constexpr std::size_t value_bytes = std::size_t{16} << 20;
  REQUIRE(one.call(one.leader, {"SET", "large", std::string(value_bytes, 'x')}).is_ok());
  const auto before = resident_bytes(one);
  std::deque<raw_connection> stalled;
  for (int i = 0; i < 30; ++i) {
    auto& client = stalled.emplace_back(one.port(one.leader));
    client.say("GET large\r\n");
    REQUIRE(client.hear(12).starts_with("$16777216\r\nx"));
  }
  CHECK_LT(resident_bytes(one), before + 10 * value_bytes);
}

TEST_CASE("the memory of a deleted large value goes back to the system, and other values stay whole") {
  auto one = served_cluster{{}, 1};
  constexpr std::size_t value_bytes = std::size_t{16} << 20;
  for (const auto* key : {"before", "large", "after"}) // With SETRANGE, the log holds no large entry.
    REQUIRE_EQ(one.call(one.leader, {"SETRANGE", key, std::to_string(value_bytes - 1), "x"}).number, value_bytes);
  const auto before = resident_bytes(one);
  REQUIRE_EQ(one.call(one.leader, {"DEL", "large"}).number, 1);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{60};
  while (resident_bytes(one) > before - value_bytes * 3 / 4)
    REQUIRE(std::chrono::steady_clock::now() < deadline);
  for (const auto* key : {"before", "after"})
    CHECK_EQ(one.call(one.leader, {"GETRANGE", key, "-1", "-1"}).text, "x");
}
