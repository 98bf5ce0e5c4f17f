// Read leases: when a leader needs no round, and what a follower promises for that.
#include "actors/replicator/progress.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::test::read_lease_test {

namespace {

constexpr level_state level_2{2, {2, 2}};

peer_options with_lease(duration length) {
  peer_options options;
  options.times.read_lease = length;
  return options;
}

/// A leader of three that has committed in its term. Its leases have 100 ms.
struct leasing_leader {
  explicit leasing_leader(const level_state& levels = level_2) {
    peer.core().set_levels(levels);
    peer.becomes_leader();
    peer.flushes();
    peer.disk_catches_up();
    peer.hears_of_follower(2, peer.last());
  }

  /// Returns whether a read is confirmed without any reply, `after` the test's beginning.
  bool reads_alone(duration after) {
    REQUIRE_FALSE(peer.begins_read(++ticket));
    if (const auto& news = peer.hears(raft_event::flush{instant{1h} + after}).news)
      newest = *news;
    return !peer.confirmed.empty() && peer.confirmed.back().ticket == ticket;
  }

  void is_promised(duration length, std::uint64_t round) {
    follower_heard report{peer_id{2}, peer.state().term(), 1, log_index{peer.last()}, round, peer.now()};
    report.times = follower_times{.stamp = 1, .lease = length};
    peer.hears(report);
  }

  lone_peer peer{1, 3, {}, with_lease(100ms)};
  std::uint64_t ticket = 0;
  leader_news newest;
};

append_entries asks_for_lease(duration length, std::uint64_t term = 1) {
  auto request = sends_entries(2, term, at(0, 0));
  request.times.lease = length;
  return request;
}

/// Returns what the peer promises.
duration promise_for(lone_peer& peer, const append_entries& request) {
  peer.hears(request);
  peer.disk_catches_up();
  return peer.says<append_reply>().times.lease;
}

} // namespace

TEST_CASE("A lease lasts three quarters of its length from its request, and only a read renews it") {
  leasing_leader leader;
  CHECK_FALSE(leader.reads_alone(0ms));
  CHECK(leader.newest.read_lease == 100ms);
  leader.is_promised(100ms, 1);
  CHECK(leader.reads_alone(30ms));
  CHECK(leader.peer.confirmed.back().at == leader.peer.state().commit);
  CHECK_FALSE(leader.peer.hears(raft_event::flush{instant{1h} + 40ms}).news);
  CHECK(leader.newest.read_round == 1);
  CHECK(leader.reads_alone(40ms));
  CHECK(leader.newest.read_round == 2);
  CHECK(leader.reads_alone(74ms));
  CHECK_FALSE(leader.reads_alone(75ms));
  leader.is_promised(100ms, 2);
  CHECK(leader.reads_alone(114ms));
  CHECK_FALSE(leader.reads_alone(115ms));
  // The read that had waited for its round was not overtaken.
  CHECK(std::ranges::is_sorted(leader.peer.confirmed, {}, &confirmed_read::ticket));
  CHECK(leader.peer.confirmed.size() == leader.ticket - 1);
}

TEST_CASE("An echo without the whole promise confirms its read, and makes no lease") {
  for (const duration promised : {0ms, 99ms}) {
    leasing_leader leader;
    CHECK_FALSE(leader.reads_alone(0ms));
    leader.is_promised(promised, 1);
    CHECK(leader.peer.confirmed.size() == 1);
    CHECK_FALSE(leader.reads_alone(1ms));
  }
}

TEST_CASE("Below feature level 2 nobody asks for a lease, or promises one") {
  leasing_leader leader{{1, {2, 2}}};
  CHECK_FALSE(leader.reads_alone(0ms));
  CHECK(leader.newest.read_lease == 0ms);
  lone_peer follower;
  CHECK(promise_for(follower, asks_for_lease(20ms)) == 0ms);
}

TEST_CASE("A follower promises at most the longest lease, and nothing to the leader of an earlier term") {
  lone_peer follower;
  follower.core().set_levels(level_2);
  CHECK(promise_for(follower, asks_for_lease(20ms, 2)) == 20ms);
  CHECK(promise_for(follower, asks_for_lease(1h, 2)) == longest_read_lease);
  CHECK(promise_for(follower, asks_for_lease(20ms, 1)) == 0ms);
}

TEST_CASE("Only the requests that first carry a read round ask for a lease") {
  progress replicator{{{}, peer_id{1}, peer_id{2}, term_number{5}}, 1, {}, {}};
  const instant now{1h};
  leader_news news{now + 10s, {}, {}, 1, {}};
  news.read_lease = 20ms;
  const auto first = replicator.step(news, now).send;
  REQUIRE(first.size() == 1);
  CHECK(first.front().times.lease == 20ms);
  const auto heartbeat = replicator.step(beat_due{}, now + 100ms).send;
  REQUIRE(heartbeat.size() == 1);
  CHECK(heartbeat.front().times.lease == 0ms);
}

TEST_CASE("A lease crosses the wire, and one over the longest is malformed") {
  const auto request = asks_for_lease(20ms);
  auto sent = encode(request);
  CHECK(std::get<append_entries>(*decode(sent.type, sent.group, sent.head, {})).times == request.times);
  sent.head.back() = '\x7f';
  CHECK_FALSE(decode(sent.type, sent.group, sent.head, {}));

  append_reply reply;
  reply.about = {{}, peer_id{2}, peer_id{1}, term_number{1}};
  reply.times = {7, 0, longest_read_lease};
  sent = encode(reply);
  CHECK(std::get<append_reply>(*decode(sent.type, sent.group, sent.head, {})).times == reply.times);
}

} // namespace troupe::test::read_lease_test
