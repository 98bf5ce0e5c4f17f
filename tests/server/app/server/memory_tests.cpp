// --max-memory below level 3: when the log hears that memory is full, and what clients see of it.
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

using namespace troupe::resp;
using namespace std::chrono_literals;
using std::string;

namespace {

const string out_of_memory = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";

/// A node that knows whether it leads.
struct bounded_node {
  fake_gateway house{{}, 1};
  std::uint64_t client = house.client_comes();

  explicit bounded_node(std::string_view role) {
    house.more_data = 2000;
    house.core.node().home.node = 1;
    house.step(troupe::resp::event::watch_memory{});
    tell(role);
  }
  void tell(std::string_view role) {
    house.leads(role == "leader");
    house.step(node_status{});
  }
  string asks(const string& words) { return house.asks(client, words + "\r\n"); }
  /// Time passes, and the leader looks at its memory.
  void let_pass(troupe::duration time) {
    house.passed += time;
    house.wakes_at.reset();
    house.wakes();
    tell("leader");
    asks("PING");
  }
};

} // namespace

SCENARIO("a leader over its bound has all nodes refuse what takes memory, until there is room") {
  auto at = bounded_node{"leader"};
  CHECK(at.asks("CONFIG SET maxmemory 1000\r\nSET a 1\r\nDEL a\r\nGET a")
        == "+OK\r\n" + out_of_memory + ":0\r\n$-1\r\n");
  CHECK(at.asks("MULTI\r\nRPUSH a 1\r\nEXEC")
        == "+OK\r\n" + out_of_memory + "-EXECABORT Transaction discarded because of previous errors.\r\n");
  CHECK(at.asks("MULTI\r\nGET a\r\nEXEC") == "+OK\r\n+QUEUED\r\n*1\r\n$-1\r\n");
  at.house.more_data = 990; // Too little room to say so.
  at.let_pass(1s);
  CHECK(at.asks("SET a 1") == out_of_memory);
  at.house.more_data = 900;
  at.let_pass(1s);
  CHECK(at.asks("SET a 1") == "+OK\r\n");
  at.house.more_data = 2000;
  at.let_pass(1s);
  CHECK(at.asks("SET a 1") == out_of_memory);
  CHECK(at.asks("CONFIG SET maxmemory 0\r\nSET a 1") == "+OK\r\n+OK\r\n");
}

SCENARIO("a transaction that was queued before memory was full is not carried out") {
  auto at = bounded_node{"leader"};
  const auto other = at.house.client_comes();
  CHECK(at.asks("MULTI\r\nSET a 1") == "+OK\r\n+QUEUED\r\n");
  at.house.asks(other, "CONFIG SET maxmemory 1000\r\n");
  CHECK(at.asks("EXEC\r\nEXISTS a")
        == "-EXECABORT Transaction discarded because of: " + out_of_memory.substr(1) + ":0\r\n");
}

SCENARIO("only the leader's bound counts, and what it said ends with it") {
  auto at = bounded_node{"follower"};
  CHECK(at.asks("CONFIG SET maxmemory 1000\r\nSET a 1") == "+OK\r\n+OK\r\n");
  at.let_pass(100ms);
  CHECK(at.asks("SET a 1") == out_of_memory);
  at.tell("follower");
  at.asks("CONFIG SET maxmemory 0");
  CHECK(at.asks("SET a 1") == out_of_memory); // Another one leads, and has not said otherwise.
  at.let_pass(1s);
  CHECK(at.asks("SET a 1") == "+OK\r\n");
}

TEST_CASE("a lost entry is said again") {
  auto at = bounded_node{"leader"};
  at.house.says(at.client, "CONFIG SET maxmemory 1000\r\n");
  at.house.turn_ends();
  REQUIRE_FALSE(at.house.batches.empty());
  at.house.refuses(at.house.batches.rbegin()->first, troupe::refusal::uncertain);
  at.house.answered = at.house.batches.rbegin()->first;
  CHECK(at.asks("SET a 1") == "+OK\r\n+OK\r\n");
  at.let_pass(100ms);
  CHECK(at.asks("SET a 1") == out_of_memory);
}
