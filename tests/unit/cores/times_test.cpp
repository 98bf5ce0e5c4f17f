// Split votes, and how a follower dates its state.
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::test {

namespace {

/// Lets the peer win its pre-vote, and returns its request for a vote.
request_vote stands(lone_peer& peer) {
  peer.waits_in_vain_for_a_leader();
  const auto asked = peer.requests_for_votes().back();
  peer.hears(vote_reply{{{}, asked.about.to, asked.about.from, peer.state().term()}, asked.round, true, true});
  peer.disk_catches_up();
  return peer.requests_for_votes().back();
}

} // namespace

TEST_CASE("Of two candidates in one term, exactly one runs again soon") {
  for (const std::uint64_t rival : {1, 3}) {
    CAPTURE(rival);
    lone_peer peer{2};
    auto request = stands(peer);
    request.about = {{}, peer_id{rival}, peer_id{2}, request.about.term};
    peer.hears(request);
    CHECK_FALSE(peer.says<vote_reply>().granted);
    peer.wait(25ms);
    const auto again = peer.requests_for_votes();
    CHECK((!again.empty() && again.front().pre_vote) == (rival == 3));
  }
}

TEST_CASE("A follower dates its state by what the leader has confirmed, not by when it reads a heartbeat") {
  lone_peer peer;
  auto request = sends_entries(2, 1, at(0, 0), {batch(1, 1, {"x"})}, 1);
  peer.hears(request);
  peer.disk_catches_up();
  const auto replied_at = peer.now();
  follower_clock at_leader;
  at_leader.stamp = peer.says<append_reply>().times.stamp;
  at_leader.stamp_read_at = instant{1000h}; // The leader's clock has another origin.
  CHECK_FALSE(peer.core().confirmed_at(peer.now()));

  request.times = at_leader.times(at_leader.stamp_read_at + 100ms);
  peer.wait(200ms);
  peer.hears(request);
  CHECK(peer.core().confirmed_at(peer.now()) == replied_at + 100ms);

  peer.lose_power();
  peer.hears(request);
  CHECK_FALSE(peer.core().confirmed_at(peer.now()));
}

} // namespace troupe::test
