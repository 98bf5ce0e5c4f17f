// A command that needs a higher feature level.
#include "app/connection/connection_call.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::resp;

SCENARIO("a command that needs a higher feature level waits for it") {
  auto house = fake_gateway{{}, 1};
  const auto client = house.client_comes();
  CHECK(house.asks(client, "TROUPE FINISH-UPGRADE\r\nPING\r\n").empty());
  REQUIRE(house.wanted_levels == std::vector{highest_feature_level});
  WHEN("the level comes into force") {
    house.step(event::level_decided{client, {true}});
    CHECK(house.hears(client) == ":7\r\n+PONG\r\n");
    CHECK(house.asks(client, "TROUPE FINISH-UPGRADE\r\n") == ":7\r\n");
    CHECK(house.wanted_levels.size() == 1);
  }
  WHEN("a member prevents that") {
    house.step(event::level_decided{client, {false, peer_id{3}, "node 3 is not connected"}});
    CHECK(house.hears(client) == "-ERR not done: node 3 is not connected\r\n+PONG\r\n");
    THEN("the next such command asks again") {
      CHECK(house.asks(client, "TROUPE FINISH-UPGRADE\r\n").empty());
      CHECK(house.wanted_levels.size() == 2);
    }
  }
}

TEST_CASE("a node that supports only level 2 finishes an upgrade there") {
  auto house = fake_gateway{{}, 1};
  house.core.node().supported = 2;
  const auto client = house.client_comes();
  CHECK(house.asks(client, "TROUPE FINISH-UPGRADE\r\n").empty());
  REQUIRE(house.wanted_levels == std::vector<feature_level>{2});
  house.step(event::level_decided{client, {true}});
  CHECK(house.hears(client) == ":2\r\n");
}

TEST_CASE("a client's command never raises the level to 3, but waits for it behind the node's promise") {
  const commands::connection_handler run = [](connection_call& c) { return c.reply("+RAN\r\n"); };
  const std::array rows{commands::command{.name = "new", .arity = 1, .run = run, .since = 3}};
  const commands::command_group group{"server", rows};
  const std::array groups{&group};
  const commands::command_table table{groups};
  auto node = fake_node{table};
  node.known.level = node.known.promised = 2;
  const auto id = node.connect();
  auto& client = *node.clients.at(id);
  CHECK(
      node.ask(id, "NEW\r\n")
      == "-ERR not done: this command needs feature level 3; upgrade every member, and run troupe upgrade finish\r\n");
  CHECK_FALSE(client.wants_level);

  node.known.promised = 3;
  CHECK(node.ask(id, "NEW\r\n").empty());
  CHECK(client.wants_level);
  client.core.notify(pending_command::level_decided{{true}});
  CHECK(node.hears(id) == "+RAN\r\n");
}

TEST_CASE("commands that act by the level wait for the promised one, but run without it too") {
  for (const auto* line : {"ACL SETUSER ann on\r\n", "TROUPE BACKUP DONE\r\n"}) {
    auto house = fake_gateway{{}, 1};
    house.core.node().promised = 4;
    const auto client = house.client_comes();
    CHECK(house.asks(client, line).empty());
    REQUIRE(house.wanted_levels == std::vector<feature_level>{4});
    house.core.node().level = 3;
    house.step(event::level_decided{client, {false, peer_id{3}, "node 3 is not connected"}});
    CHECK(house.asks(client, "PING\r\n") == "+OK\r\n+PONG\r\n");
  }
}

TEST_CASE("a command that is refused anyway raises no feature level") {
  auto house = fake_gateway{{}, 1};
  const auto client = house.client_comes();
  CHECK(house.asks(client, "TROUPE FINISH-UPGRADE now\r\n").starts_with("-ERR wrong number"));
  CHECK(house.asks(client, "MULTI\r\nTROUPE FINISH-UPGRADE\r\n").starts_with("+OK\r\n-ERR "));
  CHECK(house.wanted_levels.empty());
}

TEST_CASE("an entry of level 1 in the node's replica proves that level, while a member is down") {
  auto house = fake_gateway{{}, 1};
  const auto client = house.client_comes();
  house.says(client, "RPUSH list a\r\n");
  house.turn_ends();
  house.core.node().level = 0;
  CHECK(house.asks(house.client_comes(), "") == "");
  CHECK(house.hears(client) == ":1\r\n");
  CHECK(house.asks(client, "RPUSH list b\r\n") == ":2\r\n");
}
