// When a leader counts as dead, and what a follower does about it: the decision alone, and on a peer's core.
#include "tests/unit/cores/lone_peer.hpp"

#include "actors/peer/leader_watch.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr peer_id leader{2};

link_sighting of(peer_id peer, link_sight what, std::uint64_t boot = 0) {
  return {peer, what, boot};
}

/// Watches peer 2, in its third start, from 1000 s on; heartbeats are 100 ms apart.
struct watching {
  leader_watch watch{100ms};
  instant began{1000s};

  explicit watching(unsigned turn = 0) {
    watch.note(of(leader, link_sight::inward_open, 3), began);
    watch.note(of(leader, link_sight::outward_open, 3), began);
    watch.follow(leader, turn);
  }
  void sees(duration after, link_sight what, std::uint64_t boot = 0) {
    watch.note(of(leader, what, boot), began + after);
  }
  [[nodiscard]] bool is_dead(duration after) const { return watch.is_dead(began + after); }
  [[nodiscard]] duration runs_after() const { return watch.runs_at() - began; }
  [[nodiscard]] bool never_runs() const { return watch.runs_at() == instant::max(); }
};

/// Peer `self` follows peer 2 in term 3, whom its links know.
void follow_two(lone_peer& peer) {
  for (const auto what : {link_sight::inward_open, link_sight::outward_open})
    peer.hears(of(leader, what, 1));
  peer.hears(sends_entries(2, 3, {}));
  peer.disk_catches_up();
  peer.forgets_what_it_said();
}

void close_both(lone_peer& peer) {
  peer.hears(of(leader, link_sight::inward_closed));
  peer.hears(of(leader, link_sight::outward_closed));
}

void kill_two(lone_peer& peer) {
  close_both(peer);
  peer.hears(of(leader, link_sight::refused));
}

vote_reply answers(const request_vote& request, bool granted) {
  vote_reply reply;
  reply.about = {
      {}, request.about.to, request.about.from, request.pre_vote ? request.about.term.before() : request.about.term};
  reply.round = request.round;
  reply.pre_vote = request.pre_vote;
  reply.granted = granted;
  return reply;
}

} // namespace

TEST_CASE("a leader is dead when both links were closed by its side and dialing it is refused") {
  watching one;
  one.sees(1ms, link_sight::outward_closed);
  one.sees(2ms, link_sight::refused);
  CHECK_FALSE(one.is_dead(1h));
  CHECK(one.never_runs());
  one.sees(5ms, link_sight::inward_closed);
  CHECK(one.is_dead(5ms));
  CHECK(one.runs_after() == 5ms);
}

TEST_CASE("a leader is dead when both links were closed by its side and nobody answers for one heartbeat") {
  watching one;
  one.sees(3ms, link_sight::inward_closed);
  one.sees(4ms, link_sight::outward_closed);
  CHECK_FALSE(one.is_dead(103ms));
  CHECK(one.is_dead(104ms));
  CHECK(one.runs_after() == 104ms);
}

TEST_CASE("a leader whose links were cut, and who is reached again, is not dead") {
  watching one;
  one.sees(1ms, link_sight::inward_closed);
  one.sees(1ms, link_sight::outward_closed);
  SUBCASE("by dialing it") {
    one.sees(50ms, link_sight::outward_open, 3);
  }
  SUBCASE("because it dials") {
    one.sees(50ms, link_sight::inward_open, 3);
  }
  CHECK_FALSE(one.is_dead(1h));
  CHECK(one.never_runs());
}

TEST_CASE("a leader whose node has started again is dead, though it answers") {
  watching one;
  SUBCASE("and its links were seen to close") {
    one.sees(1ms, link_sight::inward_closed);
    one.sees(1ms, link_sight::outward_closed);
  }
  SUBCASE("or it was so quick that they were not") {}
  one.sees(30ms, link_sight::inward_open, 4);
  CHECK(one.is_dead(30ms));
  CHECK(one.runs_after() == 30ms);
  SUBCASE("until it is elected again") {
    one.watch.follow(leader, 0);
    CHECK_FALSE(one.is_dead(1h));
  }
}

TEST_CASE("the death of another member is not the leader's") {
  watching one;
  for (const auto what : {link_sight::inward_closed, link_sight::outward_closed, link_sight::refused})
    one.watch.note(of(peer_id{3}, what), one.began);
  CHECK_FALSE(one.is_dead(1h));
  CHECK(one.never_runs());
}

TEST_CASE("candidates for a dead leader's place begin 20 ms after each other, and let go first who has asked") {
  watching third{2};
  for (const auto what : {link_sight::inward_closed, link_sight::outward_closed, link_sight::refused})
    third.sees(10ms, what);
  CHECK(third.runs_after() == 50ms);
  third.watch.let_run(third.began + 45ms);
  CHECK(third.runs_after() == 105ms);
  third.watch.stand_aside();
  CHECK(third.never_runs());
  CHECK(third.is_dead(10ms));
}

SCENARIO("a follower whose leader's process has died") {
  GIVEN("the first voter after it") {
    lone_peer peer{1, 3};
    follow_two(peer);
    const auto timeout = peer.core().next_deadline();
    kill_two(peer);
    THEN("it asks for pre-votes at once, still naming that leader") {
      const auto requests = peer.requests_for_votes();
      REQUIRE(requests.size() == 2);
      CHECK(requests[0].pre_vote);
      CHECK(peer.state().leader == leader);
      CHECK(peer.term() == 3);
      AND_WHEN("the other still hears it") {
        peer.hears(answers(requests[1], false));
        CHECK(peer.is_silent());
        peer.wait(20ms);
        THEN("it is asked again, and the first that it grants counts") {
          const auto again = peer.requests_for_votes();
          REQUIRE(again.size() == 2);
          CHECK(again[1].about.to == peer_id{3});
          peer.hears(answers(again[1], true));
          CHECK(peer.term() == 4);
          CHECK(peer.state().leader == nobody);
          peer.disk_catches_up();
          CHECK_FALSE(peer.requests_for_votes().front().pre_vote);
        }
      }
      AND_WHEN("nobody grants it") {
        THEN("its election timeout comes when it would have come") {
          while (peer.state().leader != nobody && peer.now() < timeout + 1s)
            peer.wait(10ms);
          CHECK(peer.now() >= timeout);
          CHECK(peer.now() < timeout + 10ms);
          CHECK(peer.term() == 3);
        }
      }
      AND_WHEN("the leader is heard all the same") {
        peer.hears(of(leader, link_sight::inward_open, 1));
        peer.hears(sends_entries(2, 3, {}));
        peer.forgets_what_it_said();
        THEN("it is followed, and protected") {
          CHECK_FALSE(peer.core().is_candidate());
          peer.wait(100ms);
          CHECK(peer.is_silent());
          peer.hears(asks_whether_it_would(3, 4));
          CHECK_FALSE(peer.says<vote_reply>().granted);
        }
      }
    }
  }
  GIVEN("the second voter after it") {
    lone_peer peer{3, 3};
    const auto from_one = [](request_vote request) {
      request.about.to = peer_id{3};
      return request;
    };
    follow_two(peer);
    peer.hears(from_one(asks_whether_it_would(1, 4)));
    CHECK_FALSE(peer.says<vote_reply>().granted); // It hears its leader.
    kill_two(peer);
    CHECK(peer.is_silent());
    THEN("it protects it no more") {
      peer.hears(from_one(asks_whether_it_would(1, 4)));
      CHECK(peer.says<vote_reply>().granted);
      CHECK(peer.state().leader == leader);
      CHECK(peer.term() == 3);
    }
    THEN("it runs if the first does not ask again") {
      peer.wait(39ms);
      CHECK(peer.is_silent());
      peer.wait(1ms);
      CHECK(peer.requests_for_votes().size() == 2);
    }
  }
}

SCENARIO("a follower whose links with its leader were closed, and which reaches it again, does nothing") {
  lone_peer peer{1, 3};
  follow_two(peer);
  close_both(peer);
  peer.wait(50ms);
  peer.hears(of(leader, link_sight::outward_open, 1));
  peer.hears(of(leader, link_sight::inward_open, 1));
  peer.wait(200ms);
  CHECK(peer.is_silent());
  peer.hears(asks_whether_it_would(3, 4));
  CHECK_FALSE(peer.says<vote_reply>().granted);
}

SCENARIO("one that cannot lead lets others replace a dead leader") {
  lone_peer peer{1, 3};
  follow_two(peer);
  peer.hears(disk_room{true});
  kill_two(peer);
  CHECK(peer.is_silent());
  peer.wait(100ms);
  CHECK(peer.is_silent());
  peer.hears(asks_whether_it_would(3, 4));
  CHECK(peer.says<vote_reply>().granted);
}

SCENARIO("a data group's replica that has committed entries to apply stands for election later") {
  lone_peer peer{1, 3, {}, {}, group_id{4}};
  follow_two(peer);
  peer.hears(sends_entries(2, 3, {}, {batch(3, 1, {"slow"})}, 1));
  peer.disk_catches_up();
  peer.forgets_what_it_said();
  kill_two(peer);
  peer.waits_in_vain_for_a_leader();
  CHECK(peer.is_silent());
  SUBCASE("once it has applied them") {
    peer.core().set_applied(log_index{1}, std::nullopt);
    peer.wait(peer.core().next_deadline() - peer.now());
  }
  SUBCASE("or after one more timeout, because no other may be able to win") {
    peer.waits_in_vain_for_a_leader();
  }
  CHECK(peer.requests_for_votes().size() == 2);
}

SCENARIO("the last of two asks in vain for a dead leader's place, and raises no term") {
  lone_peer peer{1, 2};
  follow_two(peer);
  kill_two(peer);
  for (int i = 0; i < 500; ++i) {
    peer.wait(10ms);
    for (const auto& request : peer.requests_for_votes())
      CHECK(request.pre_vote);
  }
  CHECK(peer.term() == 3);
}
