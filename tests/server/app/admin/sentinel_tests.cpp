// SENTINEL, its events, and the subscriptions that carry them.
#include "tests/server/app/waiting_room.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::sentinel_tests {

namespace {

using namespace std::chrono_literals;

std::string bulks(const std::string& header, const std::vector<std::string>& all) {
  auto text = header + "\r\n";
  for (const auto& each : all)
    text += "$" + std::to_string(each.size()) + "\r\n" + each + "\r\n";
  return text;
}

std::string confirmation(const std::string& command, const std::string& name, int count, char type = '*') {
  return bulks(type + std::string{"3"}, {command, name}) + ":" + std::to_string(count) + "\r\n";
}

/// Node 1 of three. Node 3 listens on all interfaces.
struct first_of_three : waiting_room {
  first_of_three() {
    auto& node = core.node();
    node.level = 2;
    for (const auto id : {1U, 2U, 3U})
      node.members.members[peer_id{id}] = {.address = "host" + std::to_string(id) + ":7100", .votes = true};
    node.sentinel = {"mymaster", peer_id{1}, {{"10.0.0.1", 7001}, "one"}};
    others.members = {{peer_id{2}, {{{"10.0.0.2", 7002}, "two"}, true}},
                      {peer_id{3}, {{{"0.0.0.0", 7003}, "three"}, true}}};
    step(others);
    lead(2);
  }

  void lead(std::uint64_t id) { step(event::leader_changed{peer_id{id}}); }
  /// A node without other members needs no leader to confirm its users.
  void forget_members() { core.node().members.members.clear(); }
  std::string ask(const std::string& line) { return does(client, line + "\r\n"); }
  std::string master() { return ask("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"); }

  /// Sends a write that the peer refuses for lack of a leader. Returns whether the connection ends.
  bool is_sent_away(std::uint64_t id) {
    says(id, "SET k v\r\n");
    for (turn_ends(); answered < batches.rbegin()->first; turn_ends()) // A renewal of the users may be ahead of it.
      refuses(++answered, refusal::no_leader);
    CHECK(hears(id).starts_with("-CLUSTERDOWN"));
    return connections.at(id).is_shut;
  }

  announcements others;
  std::uint64_t client = client_comes();
};

std::vector<std::string> master_record(const std::string& flags) {
  return {"name",
          "mymaster",
          "ip",
          "10.0.0.2",
          "port",
          "7002",
          "runid",
          "two",
          "flags",
          flags,
          "num-slaves",
          "0",
          "num-other-sentinels",
          "2",
          "quorum",
          "2"};
}

} // namespace

TEST_CASE("SENTINEL names the leader and the other nodes, in RESP2 and RESP3") {
  first_of_three node;
  CHECK(node.master() == bulks("*2", {"10.0.0.2", "7002"}));
  CHECK(node.ask("SENTINEL MASTER mymaster") == bulks("*16", master_record("master")));
  CHECK(node.ask("sentinel masters") == "*1\r\n" + bulks("*16", master_record("master")));
  CHECK(node.ask("SENTINEL REPLICAS mymaster\r\nSENTINEL SLAVES mymaster") == "*0\r\n*0\r\n");
  node.ask("HELLO 3");
  CHECK(node.ask("SENTINEL MASTER mymaster") == bulks("%8", master_record("master")));
  CHECK(node.ask("SENTINEL SENTINELS mymaster")
        == "*2\r\n"
            + bulks("%5", {"name", "two", "ip", "10.0.0.2", "port", "7002", "runid", "two", "flags", "sentinel"})
            + bulks("%5", {"name", "three", "ip", "host3", "port", "7003", "runid", "three", "flags", "sentinel"}));
  node.core.node().members.members.erase(peer_id{3});
  CHECK(node.ask("SENTINEL SENTINELS mymaster").starts_with("*1\r\n"));
  node.lead(1);
  CHECK(node.master() == bulks("*2", {"10.0.0.1", "7001"}));
}

TEST_CASE("SENTINEL refuses another name, and what only a real Sentinel does") {
  first_of_three node;
  CHECK(node.ask("SENTINEL GET-MASTER-ADDR-BY-NAME other") == "*-1\r\n");
  for (const std::string each : {"MASTER", "SENTINELS", "REPLICAS"})
    CHECK(node.ask("SENTINEL " + each + " other")
          == "-ERR No such master with that name; this node's --sentinel-name is mymaster\r\n");
  CHECK(node.ask("SENTINEL FAILOVER mymaster") == "-ERR unknown subcommand 'FAILOVER'. Try SENTINEL HELP.\r\n");
  CHECK(node.ask("SENTINEL MASTER").starts_with("-ERR wrong number of arguments"));
}

TEST_CASE("SENTINEL names no master without a leader, or once the leader's link has closed") {
  first_of_three node;
  SUBCASE("no leader") {
    node.lead(0);
  }
  SUBCASE("no link") {
    node.others.members.at(peer_id{2}).is_connected = false;
    node.step(node.others);
    CHECK(node.ask("SENTINEL SENTINELS mymaster").find("s_down,sentinel,disconnected") != std::string::npos);
  }
  CHECK(node.master() == "*-1\r\n");
  CHECK(node.ask("SENTINEL MASTER mymaster") == bulks("*16", master_record("s_down,master")));
  node.ask("HELLO 3");
  CHECK(node.master() == "_\r\n");
}

TEST_CASE("SENTINEL names its own node if the leader has announced no address") {
  first_of_three node;
  node.others.members.erase(peer_id{2});
  node.step(node.others);
  CHECK(node.master() == bulks("*2", {"10.0.0.1", "7001"}));
}

TEST_CASE("Sentinel's subscribers receive each change of the master once") {
  first_of_three node;
  const std::string moved = "mymaster 10.0.0.2 7002 host3 7003";
  const auto modern = node.client_comes();
  node.does(modern, "HELLO 3\r\n");
  CHECK(node.does(modern, "PSUBSCRIBE [-+]sdown\r\n") == confirmation("psubscribe", "[-+]sdown", 1, '>'));
  CHECK(node.ask("PSUBSCRIBE +sw*\r\nSUBSCRIBE +switch-master +switch-master")
        == confirmation("psubscribe", "+sw*", 1) + confirmation("subscribe", "+switch-master", 2)
            + confirmation("subscribe", "+switch-master", 2));
  node.lead(0);
  node.lead(2);
  CHECK(node.hears(node.client).empty());
  node.lead(3);
  node.step(node.others);
  CHECK(node.hears(node.client)
        == bulks("*3", {"message", "+switch-master", moved})
            + bulks("*4", {"pmessage", "+sw*", "+switch-master", moved}));
  CHECK(node.hears(modern) == bulks(">4", {"pmessage", "[-+]sdown", "+sdown", "master mymaster 10.0.0.2 7002"}));

  CHECK(node.ask("UNSUBSCRIBE\r\nPUNSUBSCRIBE +sw*\r\nUNSUBSCRIBE")
        == confirmation("unsubscribe", "+switch-master", 1) + confirmation("punsubscribe", "+sw*", 0)
            + bulks("*3", {"unsubscribe"}) + "$-1\r\n:0\r\n");
  CHECK(node.does(modern, "RESET\r\n") == "+RESET\r\n");
  node.ask("SUBSCRIBE +sdown");
  node.hangs_up(node.client);
  node.settles();
  CHECK(node.core.node().channels.has_room(channel_hub::most_bytes));
}

TEST_CASE("Sentinel's events do not overtake earlier replies") {
  first_of_three node;
  node.says(node.client, "GET k\r\nSUBSCRIBE +switch-master\r\n");
  node.lead(3);
  CHECK(node.does(node.client, "") == "$-1\r\n" + confirmation("subscribe", "+switch-master", 1));
}

TEST_CASE("A subscriber may send other commands only in RESP3, and is never idle") {
  first_of_three node;
  node.forget_members();
  const auto modern = node.client_comes();
  REQUIRE(node.ask("CONFIG SET timeout 1") == "+OK\r\n");
  REQUIRE(node.does(modern, "HELLO 3\r\n").starts_with('%'));
  REQUIRE(node.does(modern, "SUBSCRIBE +sdown\r\n") == confirmation("subscribe", "+sdown", 1, '>'));
  node.ask("SUBSCRIBE +sdown\r\nPSUBSCRIBE *");
  CHECK(node.ask("GET k").starts_with("-ERR Can't execute 'get': only (P|S)SUBSCRIBE"));
  CHECK(node.ask("PING\r\nPING a") == bulks("*2", {"pong", ""}) + bulks("*2", {"pong", "a"}));
  CHECK(node.does(modern, "GET k\r\nPING\r\n") == "_\r\n+PONG\r\n");
  CHECK(node.does(modern, "CLIENT LIST TYPE pubsub\r\n").find("flags=P db=0 sub=1 psub=1") != std::string::npos);
  const auto idle = node.client_comes();
  node.passed += 3s;
  node.wakes();
  CHECK(node.is_there(node.client));
  CHECK_FALSE(node.is_there(idle));
}

TEST_CASE("Subscriptions follow their user's channel rules") {
  first_of_three node;
  node.forget_members();
  const auto admin = node.client_comes();
  REQUIRE(node.does(admin, "ACL SETUSER app on nopass ~* +@connection +@pubsub &+switch*\r\n") == "+OK\r\n");
  REQUIRE(node.ask("AUTH app x") == "+OK\r\n");
  CHECK(node.master().starts_with("*2"));
  for (const auto* line : {"SUBSCRIBE +switch-master +sdown", "PSUBSCRIBE +switch-m*"})
    CHECK(node.ask(line) == "-NOPERM this user has no permissions to access one of the channels used as arguments\r\n");
  CHECK(node.does(admin, "ACL LOG 1\r\n").find("channel") != std::string::npos);
  CHECK(node.ask("SUBSCRIBE +switch-master\r\nPSUBSCRIBE +switch*")
        == confirmation("subscribe", "+switch-master", 1) + confirmation("psubscribe", "+switch*", 2));
  node.does(admin, "ACL SETUSER app &more\r\n");
  CHECK_FALSE(node.connections.at(node.client).is_shut);
  node.does(admin, "ACL SETUSER app resetchannels\r\n");
  CHECK(node.does(admin, "PUBSUB NUMPAT\r\n") == ":0\r\n");
  CHECK(node.does(admin, "CLIENT LIST\r\n").find("user=app") == std::string::npos);
  node.lead(3);
  CHECK(node.hears(node.client).empty());
  CHECK(node.connections.at(node.client).is_shut);
}

TEST_CASE("A node that lost its leader five seconds ago closes subscribers, and other clients behind CLUSTERDOWN") {
  first_of_three node;
  const auto subscriber = node.client_comes();
  const auto stale_reader = node.client_comes();
  node.does(subscriber, "SUBSCRIBE +switch-master\r\n");
  node.does(stale_reader, "TROUPE READS STALE 1000\r\n");
  node.lead(0);
  node.passed += 4s;
  node.wakes();
  CHECK_FALSE(node.is_sent_away(node.client));
  CHECK_FALSE(node.connections.at(subscriber).is_shut);
  node.passed += 1s;

  SUBCASE("still no leader") {
    node.wakes();
    CHECK(node.connections.at(subscriber).is_shut);
    CHECK(node.master() == "*-1\r\n");
    CHECK_FALSE(node.is_sent_away(stale_reader));
    CHECK(node.is_sent_away(node.client));
  }
  SUBCASE("a leader in time") {
    node.lead(2);
    node.wakes();
    CHECK_FALSE(node.connections.at(subscriber).is_shut);
    CHECK_FALSE(node.is_sent_away(node.client));
  }
}

} // namespace troupe::resp::sentinel_tests
