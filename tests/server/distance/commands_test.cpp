// The round trips of commands without shards.
#include "tests/server/distance/distant_cluster.hpp"

#include <doctest/doctest.h>

namespace troupe::distance {

using namespace std::chrono_literals;

TEST_CASE("SET, MULTI and scripts take one round trip at the leader, and two at a follower") {
  distant_cluster cluster;
  const words set{"SET", "a", "1"};
  const words script{"EVAL", "return redis.call('INCR', KEYS[1])", "1", "n"};
  cluster.ask(cluster.connect(cluster.leader()), script); // A script's first call also commits an intent record.
  for (const auto node : {cluster.leader(), cluster.follower()}) {
    const auto expected = doctest::Approx(node == cluster.leader() ? 1 : 2).epsilon(0.05);
    const auto client = cluster.connect(node);
    CHECK(cluster.round_trips(client, {set}) == expected);
    CHECK(cluster.round_trips(client, pipeline(100, set)) == expected);
    CHECK(cluster.round_trips(client, {{"MULTI"}, set, {"GET", "a"}, {"EXEC"}}) == expected);
    CHECK(cluster.round_trips(client, {script}) == expected);
    CHECK(cluster.round_trips(client, pipeline(100, script)) == expected);
    CHECK(cluster.round_trips_of_arrivals(node, set) == expected);
    CHECK(cluster.round_trips_of_arrivals(node, script) == expected);
  }
}

TEST_CASE("Q8: a follower's read takes one round trip with three voters, and two with five, at any distance") {
  for (const auto round_trip : {40ms, 220ms})
    for (const std::uint64_t nodes : {3U, 5U}) {
      CAPTURE(round_trip.count());
      CAPTURE(nodes);
      distant_cluster cluster{{.nodes = nodes, .round_trip = round_trip}};
      const auto expected = doctest::Approx(nodes == 3 ? 1 : 2).epsilon(0.05);
      const auto writer = cluster.connect(cluster.leader());
      const auto reader = cluster.connect(cluster.follower());
      for (const std::string value : {"old", "new"}) {
        cluster.ask(writer, {"SET", "a", value});
        CHECK(cluster.round_trips([&] { CHECK(cluster.ask(reader, {"GET", "a"}).text == value); }) == expected);
      }
      CHECK(cluster.round_trips_of_arrivals(cluster.follower(), {"GET", "a"}) == expected);
      CHECK(cluster.round_trips_of_arrivals(cluster.leader(), {"GET", "a"}) < 1.1);
    }
}

TEST_CASE("A far follower sends each command once, and no read, to its leader") {
  distant_cluster cluster{{.round_trip = 400ms}};
  const auto client = cluster.connect(cluster.follower());
  auto& on_sent = cluster.world().network().on_sent;
  const auto usual = on_sent;
  int batches = 0;
  on_sent = [&](std::uint64_t number, const peer_message& message) {
    usual(number, message);
    const auto* request = std::get_if<forward>(&message);
    batches += request != nullptr && request->block.payload.view().find("counter") != std::string_view::npos ? 1 : 0;
  };
  for (int i = 0; i < 5; ++i) {
    cluster.ask(client, {"INCR", "counter"});
    cluster.ask(client, {"GET", "counter"});
  }
  on_sent = usual;
  CHECK(batches == 5);
}

TEST_CASE("The leader answers the read of a far follower that lags, or whose request is lost") {
  distant_cluster cluster{{.round_trip = 150ms}};
  const auto reader = cluster.connect(cluster.follower());
  cluster.ask(reader, {"GET", "a"});
  fault trouble;
  trouble.node = cluster.follower();
  trouble.other = cluster.leader();
  SUBCASE("it lags") {
    trouble.what = fault_kind::slow_apply;
    trouble.lasts = 10s;
  }
  SUBCASE("its request is lost") {
    trouble.what = fault_kind::cut;
    trouble.lasts = 160ms;
  }
  cluster.world().strike(trouble);
  cluster.ask(cluster.connect(cluster.leader()), {"SET", "a", "new"});
  const auto took = cluster.round_trips([&] { CHECK(cluster.ask(reader, {"GET", "a"}).text == "new"); });
  CHECK(took > 3);
  CHECK(took < 6);
}

} // namespace troupe::distance
