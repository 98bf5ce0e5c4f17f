// Remote clients of a replicated actor, on virtual time.
#include "tests/simulated/scripted_cluster/handle_story.hpp"

#include "messages/client_sessions.hpp"
#include "tests/support/sample.hpp"

#include <doctest/doctest.h>

namespace troupe::handle_story {

namespace {

struct sum_cluster : replicated_cluster<watched_sum> {
  using replicated_cluster::replicated_cluster;

  [[nodiscard]] const watched_sum& of_leader() { return state(leader()); }
  [[nodiscard]] std::size_t count_sessions() {
    return const_cast<state_machine&>(machine(leader())).effects_and_timers()->sessions().count();
  }
  void cut_off(client_id client) {
    for (const auto host : peers())
      disconnect(client, host);
  }
};

std::optional<refusal> refusal_of(const auto& result) {
  return result ? std::nullopt : refusal_in(result.error());
}

using down_list = decltype(watched_sum::downs);

} // namespace

TEST_CASE("Remote clients' histories are linearizable under faults, and their monitors stay") {
  for (std::uint64_t seed = 1; seed <= testing::sample_or_full(12U, 100U); ++seed) {
    CAPTURE(seed);
    CHECK(play(seed) == "");
  }
}

TEST_CASE("A client that idles for a day runs its next command once, and one with a monitor keeps its session") {
  scripted_options slow;
  slow.options.times.heartbeat = 1min;
  slow.options.times.election_timeout_min = 5min;
  slow.options.times.election_timeout_max = 10min;
  slow.options.client_deadline = 30min;
  sum_cluster cluster{slow};
  const auto idle = cluster.connect();
  const auto watcher = cluster.connect();
  CHECK(cluster.request(1, idle) == 1);
  CHECK(cluster.request(std::string{"watcher"}, watcher) == true);
  cluster.advance(1s);
  const auto last = cluster.status(cluster.leader()).last;
  cluster.advance(24h);
  CHECK(cluster.status(cluster.leader()).last == last);
  CHECK(cluster.request(1) == 2);
  CHECK(cluster.count_sessions() == 1);
  CHECK(cluster.request(1, idle) == 3);
  CHECK(cluster.of_leader().downs.empty());
  CHECK(cluster.applied(cluster.leader()).size() == 4);
}

TEST_CASE("A client whose session has ended survives a frozen host at its next command") {
  for (const auto frozen : {1U, 2U, 3U}) {
    sum_cluster cluster;
    const auto client = cluster.connect();
    CHECK(cluster.request(1, client) == 1);
    cluster.advance(11min);
    cluster.disconnect(client, peer_id{frozen});
    CHECK(cluster.request(1, client) == 2);
  }
}

TEST_CASE("A crashed client's monitor ends in silence, but only after a whole silence under one leader") {
  sum_cluster cluster;
  const auto client = cluster.connect();
  REQUIRE(cluster.request(std::string{"client"}, client) == true);
  cluster.advance(10s);
  cluster.crash(client);
  for (const auto host : cluster.peers())
    cluster.crash(host);
  cluster.advance(1min);
  for (const auto host : cluster.peers())
    cluster.restart(host);
  REQUIRE(cluster.run_until([&] { return cluster.leader() != nobody; }, 1min));
  cluster.advance(2s);
  CHECK(cluster.of_leader().downs.empty());
  cluster.advance(5s);
  CHECK(cluster.of_leader().downs == down_list{{"client", down_reason::node_silent}});
  CHECK_THROWS_AS(cluster.close(client), std::logic_error);
}

TEST_CASE("A command that was never sent is refused and never runs, and an abandoned one blocks no later one") {
  sum_cluster cluster;
  const auto client = cluster.connect(10s);
  REQUIRE(cluster.request(1, client) == 1);
  cluster.cut_off(client);
  const auto sent = cluster.begin_request(10, client);
  cluster.advance(5s);
  const auto unsent = cluster.begin_request(100, client);
  const auto read = cluster.begin_request(caf::get_atom_v, client);
  cluster.advance(11s);
  CHECK(refusal_of(sent.get()) == refusal::uncertain);
  CHECK(refusal_of(unsent.get()) == refusal::no_leader);
  CHECK(refusal_of(read.get()) == refusal::no_leader);
  std::optional<int> ran_first;
  for (const auto host : cluster.peers()) { // One of them still has the abandoned command on its way.
    cluster.reconnect(client, host);
    const auto sum = cluster.request(1000, client);
    REQUIRE(static_cast<bool>(sum));
    ran_first = ran_first.value_or(*sum % 1000);
    CHECK(*sum % 1000 == ran_first);
    CHECK(*sum % 1000 < 100);
  }
}

TEST_CASE("Refused commands among many open ones keep the others in order") {
  sum_cluster cluster;
  const auto client = cluster.connect();
  std::vector<pending_reply<caf::expected<int>>> added;
  std::vector<pending_reply<caf::expected<bool>>> large;
  for (int i = 0; i < 3000; ++i) {
    added.push_back(cluster.begin_request(1, client));
    if (i % 1000 == 500)
      large.push_back(cluster.begin_request(std::string(peer_options{}.limits.proposal_bytes, 'x'), client));
  }
  CHECK(cluster.request(caf::get_atom_v, client) == 3000);
  CHECK(std::ranges::all_of(added, [sum = 0](const auto& each) mutable { return each.get() == ++sum; }));
  for (const auto& each : large)
    CHECK(refusal_of(each.get()) == refusal::too_large);
}

TEST_CASE("A client moves on from a host that is cut off from its cluster, and survives a lossy network") {
  sum_cluster cluster;
  const auto client = cluster.connect();
  int sum = 0;
  for (const auto host : cluster.peers()) {
    cluster.partition({host});
    CHECK(cluster.request(1, client) == ++sum);
    cluster.heal();
    cluster.advance(3s);
  }
  cluster.lose_messages(10);
  for (int i = 0; i < 50; ++i)
    CHECK(cluster.request(1, client) == ++sum);
  const auto sessions = cluster.count_sessions(); // A repeated request for a session leaves an unused one.
  cluster.close(client);
  cluster.lose_messages(0);
  cluster.advance(5s);
  CHECK(cluster.count_sessions() == sessions - 1);
}

} // namespace troupe::handle_story
