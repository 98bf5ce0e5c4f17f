// A node's event loop, as clients meet it: its settings, and a crowd.
#include "actors/loop/socket_calls.hpp"
#include "tests/server/clients/hostile.hpp"

#include <deque>

using namespace troupe;

TEST_CASE("INFO names the interface that --io asks for, if the kernel allows it") {
  for (const auto wanted : {io_interface::io_uring, io_interface::epoll}) {
    auto one = served_cluster{{"--io", std::string{to_string(wanted)}, "--segment-size", "1MiB"}, 1};
    const auto line = "multiplexing_api:" + std::string{to_string(socket_calls{wanted}.interface())};
    CHECK(one.call(one.leader, {"INFO", "server"}).text.find(line) != std::string::npos);
  }
}

TEST_CASE("with --applier thread clients write, read and wait, while snapshots are taken") {
  auto three = served_cluster{{"--applier", "thread", "--segment-size", "1MiB", "--snapshot-log-entries", "1000"}};
  raw_connection waiting{three.port(three.follower)};
  waiting.say("BLPOP jobs 0\r\n");
  const auto load =
      shell(three, "redis-benchmark -q -c 20 -n 10000 -p " + std::to_string(three.port(three.leader)) + " INCR count");
  REQUIRE_MESSAGE(load.code == 0, load.text);
  CHECK_EQ(three.call(three.follower, {"GET", "count"}).text, "10000");
  CHECK(three.call(three.leader, {"RPUSH", "jobs", "a"}).what == resp_reply::kind::integer);
  const std::string served = "*2\r\n$4\r\njobs\r\n$1\r\na\r\n";
  CHECK_EQ(waiting.hear(served.size()), served);
}

TEST_CASE("with --io-threads every connection keeps its order, also beyond the point where its thread pauses") {
  served_cluster one{{"--io-threads", "3", "--applier", "thread"}, 1};
  const auto threads = "cat /proc/$(redis-cli -p " + std::to_string(one.port(one.leader))
      + " INFO server | grep process_id | tr -dc 0-9)/task/*/comm | grep -c troupe-io";
  std::deque<raw_connection> clients;
  while (clients.size() < 9)
    clients.emplace_back(one.port(one.leader));
  for (int count = 0; count < 8000; count += 2000) {
    std::string replies;
    for (int i = 1; i <= 2000; ++i)
      replies += ':' + std::to_string(count + i) + "\r\n";
    for (std::size_t client = 0; client < clients.size(); ++client) {
      std::string commands;
      for (int i = 0; i < 2000; ++i)
        commands += "INCR count" + std::to_string(client) + "\r\n";
      REQUIRE(clients[client].say(commands) == commands.size());
    }
    for (auto& each : clients)
      REQUIRE(each.hear(replies.size()) == replies);
  }
  CHECK(shell(one, threads).text == "3\n");
}

TEST_CASE("9,000 clients that ask for much work at once depose no leader") {
  TROUPE_NEEDS_FILES(10000);
  served_cluster three;
  std::deque<raw_connection> crowd;
  while (crowd.size() < 9000)
    crowd.emplace_back(three.port(three.leader)).say("PING\r\n");
  for (auto& each : crowd)
    REQUIRE(each.hear(7) == "+PONG\r\n");
  // Together these take seconds. Each is small, so that one turn stays short on a slow machine, too.
  std::string commands;
  for (int i = 0; i < 8; ++i)
    commands += "CONFIG GET *\r\n";
  auto probe = probe_of(three);
  for (auto& each : crowd)
    each.say(commands);
  for (; !crowd.empty(); crowd.pop_front())
    REQUIRE(crowd.front().hear(1) == "*");
  CHECK(probe.finish() < 1000); // The longest election timeout by default.
  three.check_same_leader();
  CHECK(three.call(three.follower, {"SET", "k", "v"}).is_ok());
}

TEST_CASE("one client's pipeline of CLIENT LIST beside 3,000 connections deposes no leader") {
  TROUPE_NEEDS_FILES(4000);
  served_cluster three;
  std::deque<raw_connection> crowd;
  while (crowd.size() < 3000)
    crowd.emplace_back(three.port(three.leader));
  // The work takes a busy machine minutes. So each tenth has a reply, and the patience begins anew.
  std::string commands;
  std::string replies;
  for (int part = 0; part < 10; ++part) {
    commands += "CLIENT REPLY OFF\r\n";
    for (int i = 0; i < 50; ++i)
      commands += "CLIENT LIST\r\n";
    commands += "CLIENT REPLY ON\r\n";
    replies += "+OK\r\n";
  }
  auto probe = probe_of(three);
  crowd.back().say(commands);
  CHECK(crowd.back().hear(replies.size()) == replies);
  CHECK(probe.finish() < 500); // The shortest election timeout by default.
  three.check_same_leader();
}
