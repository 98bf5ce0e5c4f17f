// Publish and subscribe at one node: limits, time slices and feature levels. tests/server/redis compares the replies.
#include "tests/server/app/waiting_room.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::channels_tests {

namespace {

using namespace std::chrono_literals;

struct studio : waiting_room {
  studio() { core.node().level = 2; }
  duration turn_time() const override { return spent += step_time; }
  std::string ask(const std::string& line) { return does(client, line + "\r\n"); }
  void next_turn() { step(server_due{server_due::next_turn}); }

  duration step_time{}; ///< At 10 ms, each slice ends at once.
  mutable duration spent{};
  std::uint64_t client = client_comes();
};

std::string request_of(const std::vector<std::string>& words) {
  std::string text;
  reply::append_array(text, words.size());
  for (const auto& each : words)
    reply::append_bulk(text, each);
  return text;
}

} // namespace

TEST_CASE("channels: a message to many subscribers takes several turns, and so does closing them") {
  studio node;
  std::vector<std::uint64_t> all;
  for (int i = 0; i < 2000; ++i)
    node.does(all.emplace_back(node.client_comes()), "SUBSCRIBE news +switch-master\r\n");
  const auto count = [&](auto is_done) {
    return std::ranges::count_if(all, [&](auto id) { return is_done(node.connections.at(id)); });
  };
  const auto check_turns = [&](auto is_done) {
    int turns = 0;
    for (auto done = count(is_done); done < 2000; ++turns) {
      node.next_turn();
      REQUIRE(count(is_done) - std::exchange(done, count(is_done)) < 600);
      REQUIRE(turns < 2000);
    }
    CHECK(turns > 3);
  };
  node.step_time = 10ms;
  SUBCASE("PUBLISH") {
    CHECK(node.ask("PUBLISH news x") == ":2000\r\n");
  }
  SUBCASE("Sentinel") {
    node.step(event::leader_changed{peer_id{1}});
  }
  check_turns([](const auto& each) { return !each.wire.empty(); });
  node.core.node().channels.end_all("CLUSTERDOWN test");
  node.step(event::poll_users{});
  node.turn_ends();
  check_turns([](const auto& each) { return each.is_told_all; });
}

TEST_CASE("channels: publishers pause while their node has over 1 MiB to deliver") {
  studio node;
  for (int i = 0; i < 100; ++i)
    node.does(node.client_comes(), "SUBSCRIBE news\r\n");
  node.step_time = 10ms;
  node.says(node.client, request_of({"PUBLISH", "news", std::string(1'048'500, 'x')}));
  node.next_turn();
  node.settles();
  REQUIRE(node.hears(node.client) == ":100\r\n");
  REQUIRE(node.core.node().channels.is_congested());
  CHECK(node.ask("PUBLISH other x").empty());
  node.step_time = {};
  node.next_turn();
  node.settles();
  CHECK(node.hears(node.client) == ":0\r\n");
}

TEST_CASE("channels: pipelined subscriptions share their entries, and later commands follow them") {
  studio node;
  std::string commands = "HELLO 3\r\n";
  for (int i = 0; i < 1000; ++i)
    commands += "SUBSCRIBE room" + std::to_string(i) + "\r\n";
  CHECK(node.ask(commands + "PUBSUB NUMSUB room999").ends_with(":1000\r\n*2\r\n$7\r\nroom999\r\n:1\r\n"));
  CHECK(node.batches.size() <= 3);
  CHECK(node.ask("SSUBSCRIBE a\r\nPSUBSCRIBE b c\r\nCLIENT INFO").find("sub=1000 psub=2 ssub=1") != std::string::npos);
}

TEST_CASE("channels: PUBLISH and PUBSUB count no client that has just left their node") {
  studio node;
  const std::array all{node.client_comes(), node.client_comes(), node.client_comes()};
  for (const auto id : all)
    node.does(id, "SUBSCRIBE news\r\n");
  node.says(all[0], "UNSUBSCRIBE\r\n");
  CHECK(node.ask("PUBLISH news x") == ":2\r\n");
  node.hangs_up(all[1]);
  node.hangs_up(all[2]);
  CHECK(node.ask("PUBSUB CHANNELS") == "*0\r\n");
}

TEST_CASE("channels: names beyond the limits are refused, and their room returns") {
  studio node;
  CHECK(
      node.does(node.client, request_of({"SUBSCRIBE", "a", std::string(65537, 'x')})).starts_with("-ERR a channel or"));
  CHECK(node.does(node.client, request_of({"PUBLISH", std::string(65537, 'x'), "m"})).starts_with("-ERR a channel's"));
  CHECK(node.ask("PSUBSCRIBE " + std::string(2000, '?')).starts_with("-ERR a pattern may have"));
  CHECK(node.ask("PUBLISH +switch-master x").starts_with("-ERR this channel is reserved"));
  CHECK(node.ask("GET k") == "$-1\r\n");
  const auto costly = [&](int i) { return node.ask("PSUBSCRIBE " + std::string(1000, '?') + std::to_string(i)); };
  int count = 0;
  while (costly(count).starts_with('*'))
    REQUIRE(++count < 100);
  CHECK(costly(count).starts_with("-ERR the subscriptions of this node"));
  node.ask("PUNSUBSCRIBE");
  CHECK(node.core.node().channels.has_room(channel_hub::most_bytes));
}

TEST_CASE("channels: a subscription that no leader confirms ends with an error") {
  studio node;
  std::string error = "-CLUSTERDOWN this node has reached no leader";
  SUBCASE("no leader is known") {}
  SUBCASE("the leader is known") {
    node.leads(false);
    error = "-CLUSTERDOWN a change of subscriptions was not confirmed";
  }
  node.says(node.client, "CONFIG SET notify-keyspace-events KA\r\n");
  const auto other = node.client_comes();
  node.says(other, "SUBSCRIBE news\r\n");
  node.turn_ends();
  for (int i = 0; i < 5; ++i) {
    CHECK(node.hears(other).empty());
    node.passed += 1s;
    node.wakes();
  }
  for (const auto id : {node.client, other}) {
    CHECK(node.hears(id).starts_with(error));
    CHECK(node.connections.at(id).is_shut);
  }
  CHECK(node.core.node().settings.value_of("notify-keyspace-events").empty());
}

TEST_CASE("channels: a subscriber that has lost a message is closed, even if it reads before its turn") {
  struct busy_node : fake_gateway {
    using fake_gateway::fake_gateway;
    duration turn_time() const override { return hub != nullptr && !hub->has_work() ? duration{10ms} : duration{}; }
    void report() {
      for (const auto& each : std::exchange(news, {}))
        step(each);
    }
    const channel_hub* hub = nullptr; ///< If set, each slice ends between the deliveries and their flush.
  };
  server_limits limits;
  limits.each.output_bytes = 100; // A message takes 34.
  busy_node node{limits};
  node.core.node().level = 2;
  std::uint64_t last = 0;
  for (std::size_t i = 0; i < 2 * time_slice::clients_per_step; ++i) {
    node.asks(last = node.client_comes(), "SUBSCRIBE news\r\n");
    node.report();
    REQUIRE(node.hears(last).ends_with(":1\r\n"));
  }
  const auto publisher = node.client_comes();
  node.asks(publisher, "PUBLISH news 1\r\nPUBLISH news 2\r\n");
  node.report();
  node.asks(publisher, "PUBLISH news 3\r\nPUBLISH news 4\r\n");
  node.hub = &node.core.node().channels;
  node.report();
  REQUIRE(!node.connections.at(last).ended);
  CHECK(!node.hears(last).ends_with("4\r\n"));
  CHECK(node.connections.at(last).ended == "it does not take its replies");
}

TEST_CASE("channels: a transaction that has run gets no CLUSTERDOWN when its subscription fails") {
  studio node;
  node.says(node.client, "MULTI\r\nINCR n\r\nSUBSCRIBE news\r\nEXEC\r\n");
  node.turn_ends();
  node.answers(node.answered = node.batches.rbegin()->first);
  REQUIRE(node.hears(node.client) == "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  for (int i = 0; i < 5; ++i) {
    node.passed += 1s;
    node.wakes();
  }
  CHECK(node.hears(node.client).starts_with("-UNCERTAIN the transaction has run"));
  CHECK(node.does(node.client_comes(), "GET n\r\n") == "$1\r\n1\r\n");
}

TEST_CASE("channels: the subscriptions of a transaction count together towards the node's limit") {
  studio node;
  std::string commands = "MULTI\r\n";
  for (int i = 0; i < 100; ++i)
    commands += "PSUBSCRIBE " + std::string(1000, '?') + std::to_string(i) + "\r\n";
  const auto replies = node.ask(commands + "EXEC");
  CHECK(replies.find(":30\r\n") != std::string::npos);
  CHECK(replies.find("-ERR the subscriptions of this node") != std::string::npos);
  CHECK(node.core.node().channels.has_room(0));
}

TEST_CASE("channels: transactions that take turns share the node's limit, and their room returns") {
  studio node;
  const std::array all{node.client_comes(), node.client_comes(), node.client_comes()};
  int number = 10;
  for (const auto id : all) {
    std::string commands = "MULTI\r\n";
    for (int i = 0; i < 20; ++i) // The node has room for 32 of these.
      commands += "PSUBSCRIBE " + std::string(1000, '?') + std::to_string(number++) + "\r\n";
    node.does(id, commands);
  }
  const auto take_turns = [&](int turns) {
    for (int i = 0; i < turns; ++i) {
      node.next_turn();
      node.settles();
    }
  };
  for (const auto id : all)
    node.says(id, "EXEC\r\n");
  node.step_time = duration{time_slice::length} / 4;
  take_turns(60);
  node.step_time = node.spent = {};
  take_turns(3);
  CHECK(node.ask("PUBSUB NUMPAT") == ":32\r\n");
  for (const auto id : all)
    node.hangs_up(id);
  take_turns(1);
  CHECK(node.core.node().channels.has_room(channel_hub::most_bytes));
}

TEST_CASE("channels: a subscriber's PUBLISH is answered behind its message, or when the subscriptions end") {
  studio node;
  node.ask("HELLO 3\r\nSUBSCRIBE a");
  const std::string head = ">3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\n";
  CHECK(node.ask("PUBLISH a 1\r\nPING\r\nPUBLISH b 2\r\nUNSUBSCRIBE b")
            .starts_with(head + "1\r\n:1\r\n+PONG\r\n:0\r\n>3"));
  node.asks(node.client, "PUBLISH a 3\r\n");
  node.core.node().channels.end_all("CLUSTERDOWN test");
  node.step(event::poll_users{});
  node.turn_ends();
  CHECK(node.hears(node.client) == ":1\r\n");
  CHECK(node.connections.at(node.client).is_shut);
}

TEST_CASE("channels: DEBUG RELOAD keeps subscribers and cluster settings") {
  studio node;
  node.ask("CONFIG SET notify-keyspace-events KA");
  node.ask("PSUBSCRIBE __keyspace*");
  answer_list answers;
  node.store.query(std::string(1, static_cast<char>(kv::opcode::reload)), answers);
  REQUIRE(answers.bytes == "+OK\r\n");
  node.does(node.client_comes(), "SET k v\r\n");
  CHECK(node.hears(node.client).ends_with("__keyspace@0__:k\r\n$3\r\nset\r\n"));
}

TEST_CASE("channels: only commands that need the log raise the feature level") {
  studio node;
  node.core.node().level = 1;
  CHECK(node.ask("UNSUBSCRIBE").starts_with("*3"));
  CHECK(node.ask("CONFIG SET stream-node-max-entries 5 notify-keyspace-events \"\"") == "+OK\r\n");
  CHECK(node.ask("SUBSCRIBE +sdown\r\nPSUBSCRIBE [-+]odown\r\nPING\r\nRESET").ends_with("+RESET\r\n"));
  CHECK(node.batches.empty());
  CHECK(node.wanted_levels.empty());
  for (const std::string each :
       {"SUBSCRIBE news", "PSUBSCRIBE *", "PUBLISH a b", "PUBSUB NUMPAT", "CONFIG SET notify-keyspace-events Ex"})
    CHECK(node.does(node.client_comes(), each + "\r\n").empty());
  CHECK(node.wanted_levels == std::vector<feature_level>(5, 2));
  node.core.node().promised = 2;
  CHECK(node.ask("CONFIG SET stream-node-max-entries 6").empty());
  CHECK(node.wanted_levels.size() == 6);
}

} // namespace troupe::resp::channels_tests
