// The round trips of commands with shards. A group that another node leads is two round trips away.
#include "tests/server/distance/distant_cluster.hpp"

#include <doctest/doctest.h>

namespace troupe::distance {

namespace {

words mget_of(int keys) {
  words command{"MGET"};
  for (int i = 0; i < keys; ++i)
    command.push_back("key:" + std::to_string(i));
  return command;
}

} // namespace

TEST_CASE("A sharded SET or GET waits for no earlier batch") {
  distant_cluster cluster{{.is_sharded = true}};
  const peer_id near{1};
  const peer_id far{2};
  const auto key = cluster.key_led_by(near);
  CHECK(cluster.round_trips_of_arrivals(near, {"SET", key, "1"}) < 1.2);
  CHECK(cluster.round_trips_of_arrivals(near, {"GET", key}) < 1.2);
  CHECK(cluster.round_trips_of_arrivals(far, {"SET", key, "1"}) < 2.2);
  CHECK(cluster.round_trips_of_arrivals(far, {"GET", key}) < 2.2);
}

TEST_CASE("MGET, SCAN and KEYS ask many shards together") {
  distant_cluster cluster{{.is_sharded = true}};
  const auto client = cluster.connect(cluster.leader());
  pipeline sets;
  for (int i = 0; i < 1000; ++i)
    sets.push_back({"SET", "key:" + std::to_string(i), std::to_string(i)});
  cluster.call(client, sets);

  const auto mget = [&] { CHECK(cluster.ask(client, mget_of(100)).elements.at(99).text == "99"); };
  CHECK(cluster.round_trips(mget) < 5); // The connection learns the size of its values.
  CHECK(cluster.round_trips(mget) < 3);
  CHECK(cluster.round_trips(client, pipeline(10, mget_of(3))) < 3);
  CHECK(cluster.round_trips([&] { CHECK(cluster.ask(client, {"KEYS", "*"}).elements.size() == 1000); }) < 10);

  std::size_t found = 0;
  const auto scan = [&] {
    std::string cursor = "0";
    do {
      const auto page = cluster.ask(client, {"SCAN", cursor, "COUNT", "10000"});
      cursor = page.elements.at(0).text;
      found += page.elements.at(1).elements.size();
    } while (cursor != "0");
  };
  CHECK(cluster.round_trips(scan) < 20);
  CHECK(found == 1000);
}

} // namespace troupe::distance
