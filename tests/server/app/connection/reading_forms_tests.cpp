#include "tests/server/app/fake_node.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::resp;

SCENARIO("SORT and GEORADIUS go through the log only if they store something") {
  auto node = fake_node{};
  const auto client = node.connect();
  const auto way_of = [&](const std::string& command) {
    node.batches.clear();
    node.tell(client, command + "\r\n");
    node.submit();
    auto way = under_way(node);
    node.settle();
    node.hears(client);
    return way;
  };
  for (const std::string command :
       {"SORT l", "sort l DESC ALPHA LIMIT 0 5", "GEORADIUS g 1 1 5 km", "GEORADIUSBYMEMBER g a 5 km"}) {
    CAPTURE(command);
    CHECK_EQ(way_of(command), words{"query 1"});
    CHECK_EQ(way_of(command + " store k"), words{"command 1"});
  }
  CHECK_EQ(way_of("GEORADIUS g 1 1 5 km STOREDIST k"), words{"command 1"});
  CHECK_EQ(node.ask(client, "RPUSH l 3 1 2\r\n"), ":3\r\n");
  CHECK_EQ(node.ask(client, "SORT l\r\n"), "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n");
  CHECK_EQ(node.ask(client, "SORT l LIMIT\r\n"), "-ERR syntax error\r\n");
}
