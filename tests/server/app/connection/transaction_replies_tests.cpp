// Commands of a transaction that only the node or its peer can answer.
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

using namespace troupe::resp;
using std::string;

SCENARIO("INFO, ROLE, WAIT and MONITOR keep their places in a transaction") {
  auto house = fake_gateway{};
  house.core.node().members =
      troupe::membership::of(troupe::configuration::of({troupe::peer_id{1}, troupe::peer_id{2}, troupe::peer_id{3}}));
  const auto client = house.client_comes();
  const string queued = "+QUEUED\r\n";
  CHECK(house.asks(client, "MULTI\r\nSET a 1\r\nROLE\r\nWAIT 0 10\r\nWAIT x 1\r\nMONITOR\r\nINFO server\r\nGET a\r\n")
        == "+OK\r\n" + queued + queued + queued + queued + queued + queued + queued);
  CHECK(house.asks(client, "EXEC\r\nPING\r\n") == ""); // The peer was asked first.
  CHECK(house.questions == 1);
  auto status = node_status{};
  status.peer.commit = troupe::log_index{7};
  house.step(status);
  const auto reply = house.asks(client, "");
  CHECK(reply.starts_with("*7\r\n+OK\r\n*3\r\n$6\r\nmaster\r\n:7\r\n*0\r\n:1\r\n"
                          "-ERR value is not an integer or out of range\r\n"
                          "-ERR MONITOR isn't allowed for DENY BLOCKING client\r\n$"));
  CHECK(reply.find("# Server\r\n") != string::npos);
  CHECK(reply.ends_with("\r\n$1\r\n1\r\n+PONG\r\n"));
}

SCENARIO("a transaction is carried out though the peer cannot say what it is") {
  auto house = fake_gateway{};
  const auto client = house.client_comes();
  house.asks(client, "MULTI\r\nROLE\r\nSET a 1\r\nEXEC\r\n");
  house.step(troupe::resp::event::no_status{});
  const auto reply = house.asks(client, "GET a\r\n");
  CHECK(reply.starts_with("*2\r\n-"));
  CHECK(reply.ends_with("+OK\r\n$1\r\n1\r\n"));
}

SCENARIO("a transaction tells what the peer is when it is carried out") {
  auto house = fake_gateway{};
  const auto client = house.client_comes();
  auto status = node_status{};
  status.peer.commit = troupe::log_index{6};
  house.asks(client, "ROLE\r\n");
  house.step(status);
  CHECK(house.hears(client) == "*3\r\n$6\r\nmaster\r\n:6\r\n*0\r\n");
  house.asks(client, "MULTI\r\nROLE\r\nEXEC\r\n");
  status.peer.commit = troupe::log_index{9};
  house.step(status);
  CHECK(house.asks(client, "").ends_with(":9\r\n*0\r\n"));
}

SCENARIO("WATCH is about the database in which it was said, whatever comes in the same packet") {
  auto house = fake_gateway{};
  const auto one = house.client_comes();
  const auto other = house.client_comes();
  house.asks(other, "RPUSH list 1\r\n"); // The first such entry counts as a change of every key.
  CHECK(house.asks(one, "WATCH k\r\nSELECT 1\r\n") == "+OK\r\n+OK\r\n");
  house.asks(other, "SET k 2\r\n");
  CHECK(house.asks(one, "MULTI\r\nSELECT 0\r\nSET k lost\r\nEXEC\r\n") == "+OK\r\n+QUEUED\r\n+QUEUED\r\n*-1\r\n");
  CHECK(house.asks(one, "SELECT 0\r\nWATCH k\r\nUNWATCH\r\n") == "+OK\r\n+OK\r\n+OK\r\n");
  house.asks(other, "SET k 3\r\n");
  CHECK(house.asks(one, "MULTI\r\nGET k\r\nEXEC\r\n") == "+OK\r\n+QUEUED\r\n*1\r\n$1\r\n3\r\n");
}

TEST_CASE("UNWATCH behind MULTI is queued, so it does not save the transaction") {
  auto house = fake_gateway{};
  const auto one = house.client_comes();
  const auto other = house.client_comes();
  house.asks(other, "RPUSH list 1\r\n");
  house.asks(one, "WATCH k\r\n");
  house.asks(other, "SET k 2\r\n");
  CHECK(house.asks(one, "MULTI\r\nUNWATCH\r\nSET k lost\r\nEXEC\r\n") == "+OK\r\n+QUEUED\r\n+QUEUED\r\n*-1\r\n");
}

TEST_CASE("a client that kills itself in a transaction gets the reply, and is closed") {
  auto house = fake_gateway{};
  const auto client = house.client_comes();
  CHECK(house.asks(client, "MULTI\r\nCLIENT KILL ID 1 SKIPME NO\r\nEXEC\r\nPING\r\n")
        == "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
  CHECK(house.connections.at(client).is_shut);
}
