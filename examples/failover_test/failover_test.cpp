#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>
#include <troupe/scripted_cluster.hpp>

struct counter {
  using messages = troupe::tags<troupe::tag<"add", int>, troupe::tag<"get", caf::get_atom>>;
  int handle(int amount) { return value += amount; }
  int handle(caf::get_atom) const { return value; }
  int value = 0;
};

TEST_CASE("the counter survives the loss of its leader") {
  for (unsigned seed = 1; seed <= 10; ++seed) {
    troupe::replicated_cluster<counter> cluster{{.seed = seed, .diagram_file = "failover.html"}};
    INFO(cluster.report()); // A failed check prints the seed, and writes the diagram.
    REQUIRE(cluster.request(5) == 5);

    const auto old_leader = cluster.leader();
    cluster.disconnect(old_leader);
    cluster.advance(std::chrono::seconds{10});
    REQUIRE(cluster.request(2) == 7);                            // The other two serve.
    REQUIRE_FALSE(cluster.request(caf::get_atom_v, old_leader)); // It refuses a stale read.

    cluster.restart(old_leader);
    cluster.reconnect(old_leader);
    cluster.advance(std::chrono::seconds{2});
    CHECK(cluster.state(old_leader).value == 7);
  }
}
