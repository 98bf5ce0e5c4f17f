// Which cluster a handle keeps to, and when it gives up a connection or a request, on virtual time.
#include "actors/connect/host_watch.hpp"

#include "actors/connect/handle_core.hpp"

#include <doctest/doctest.h>

namespace troupe::host_watch_test {

using namespace std::chrono_literals;

/// A handle with a waiting request, and three hosts that reply at once.
struct rig {
  struct host {
    std::optional<host_status> status = host_status{true, false, {0xa, 5}}; ///< Nothing: it is silent.
    std::optional<host_trouble::kind> refuses = {};
    int dials = 0;
  };

  void pass(duration span) {
    for (const auto until = now + span; now < until; now += 10ms) {
      switches += watch.choose_cluster(true, now) ? 1 : 0;
      const auto out = watch.step({.has_requests = true}, now);
      for (const auto name : out.lookups)
        watch.note_addresses(name, std::vector{names[name]}, now), ++lookups;
      for (const auto& [i, address] : out.dials)
        if (++hosts.at(i).dials; hosts.at(i).refuses)
          watch.note_disconnected(i, {hosts.at(i).refuses.value_or(host_trouble::kind{}), "no"}, now);
        else if (hosts.at(i).status)
          watch.note_connected(i, now);
      for (const auto i : out.pings)
        if (const auto& status = hosts.at(i).status)
          watch.note_life(i, now), watch.note_status(i, *status, now);
    }
  }
  void restart(std::size_t i, const host& next) {
    hosts.at(i) = next;
    watch.note_disconnected(i, {.words = "its connection has ended"}, now);
  }
  /// Returns whether a new request is refused within that time.
  bool refuses_within(duration span) {
    const auto since = now;
    return pass(span), watch.refuses(since, now);
  }
  static host in(cluster_mark cluster, bool has_leader = true) { return {host_status{has_leader, false, cluster}}; }

  const host down{.refuses = host_trouble::kind::out_of_reach};
  std::vector<std::string> names{"a", "b", "c"};
  std::array<host, 3> hosts;
  host_watch watch{names, 1};
  instant now{1h};
  int switches = 0;
  int lookups = 0;
};

TEST_CASE_FIXTURE(rig, "A handle that sees two clusters before its first request refuses, and names both") {
  hosts[0] = in({0xb, 0});
  CHECK(refuses_within(100ms));
  CHECK_FALSE(watch.chosen().has_value());
  CHECK(
      watch.describe().contains("a: it is in the cluster 000000000000000b; b: it is in the cluster 000000000000000a"));
  restart(0, in({}, false)); // A host that is not founded shows no cluster.
  CHECK_FALSE(refuses_within(200ms));
  CHECK(watch.chosen() == 1);
}

TEST_CASE_FIXTURE(rig, "A first request waits a moment for a second host, but not for a third") {
  hosts[2].status.reset();
  SUBCASE("two reply") {
    pass(50ms);
  }
  SUBCASE("one replies") {
    hosts[1].status.reset();
    pass(200ms);
    CHECK_FALSE(watch.chosen().has_value());
    pass(100ms);
  }
  CHECK(watch.chosen() == 0);
}

TEST_CASE_FIXTURE(rig, "A handle takes another cluster only if all its addresses show it, with a later id floor") {
  pass(1s);
  restart(0, in({0xb, 9}));
  restart(1, in({0xb, 9}));
  pass(5s);
  CHECK(watch.chosen() == 2);
  restart(2, down);
  CHECK_FALSE(refuses_within(5s));
  restart(2, in({0xc, 9}));
  CHECK(refuses_within(5s));
  for (std::size_t i = 0; i < 3; ++i)
    restart(i, in({0xb, 5}));
  CHECK_FALSE(refuses_within(1s)); // A restored cluster shows its floor only behind its first election.
  CHECK(refuses_within(3s));
  CHECK(watch.describe().contains("cluster 000000000000000b, but this handle keeps to the cluster 000000000000000a"));
  CHECK(switches == 0);
  hosts[1] = in({0xb, 6});
  pass(1s);
  CHECK(switches == 1);
  CHECK(watch.chosen().has_value());
}

TEST_CASE_FIXTURE(rig, "A handle behind a load balancer passes over a restored copy while its own cluster serves") {
  names = {"balancer"};
  watch = host_watch{names, 1};
  pass(1s);
  for (int round = 0; round < 5; ++round) {
    restart(0, in({0xb, 9}));
    for (const auto until = hosts[0].dials + 3; hosts[0].dials < until && switches == 0;)
      pass(10ms);
    hosts[0] = in({0xa, 5});
    pass(1s);
    CHECK(watch.is_own(0));
  }
  CHECK(switches == 0);
}

TEST_CASE_FIXTURE(rig, "A new handle waits for a slow dial while other hosts refuse, and redials those less often") {
  hosts[0].refuses = hosts[1].refuses = host_trouble::kind::wrong_host;
  hosts[2].status.reset();
  CHECK_FALSE(refuses_within(9s));
  CHECK(hosts[0].dials < 30);
}

TEST_CASE_FIXTURE(rig, "A served handle waits for hosts that restart, unless a host refuses its certificate") {
  pass(1s);
  restart(0, {.refuses = host_trouble::kind::wrong_host});
  restart(1, down);
  restart(2, {.status = std::nullopt});
  CHECK_FALSE(refuses_within(16s));
  restart(0, {.refuses = host_trouble::kind::refuses_client});
  CHECK_FALSE(refuses_within(1s));
  CHECK(refuses_within(3100ms));
  CHECK_FALSE(refuses_within(0s)); // An earlier refusal does not count: the files may be new.
}

TEST_CASE_FIXTURE(rig, "A handle dials a silent host again after a lookup, and one without a leader only in need") {
  hosts[1] = in({0xa, 5}, false);
  pass(1min);
  CHECK(lookups == 3);
  hosts[2].status.reset();
  pass(4s);
  CHECK(hosts[2].dials == 1);
  pass(3s);
  CHECK(hosts[2].dials == 2);
  CHECK(lookups == 4);
  pass(host_watch::dial_deadline * 3 / 2);
  CHECK(hosts[2].dials == 3);
  CHECK(hosts[1].dials == 1);
  hosts[0] = hosts[1];
  pass(1s);
  CHECK(hosts[1].dials == 2);
}

TEST_CASE("A pause of the client's process uses up no request's timeout") {
  handle_core handle{{"host"}, {}, 30s};
  instant now{1h};
  REQUIRE(handle.step(handle_event::request{1, 1, std::nullopt, "command"}, now).replies.empty());
  const auto resumed_at = now += 1min;
  while (now - resumed_at < 1min && handle.step(handle_event::flush{}, now).replies.empty())
    now += 100ms;
  CHECK(now - resumed_at == 30s);
}

} // namespace troupe::host_watch_test
