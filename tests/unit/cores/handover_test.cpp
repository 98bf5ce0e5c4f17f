// A leader that hands over (thesis 3.10), and what happens to operations that come when nobody leads.
#include "actors/requests/forwarded_batches.hpp"
#include "tests/unit/cores/lone_peer.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

std::string hands_over(lone_peer& peer, std::uint64_t to = 0) {
  peer.forgets_what_it_said();
  const auto out = peer.hears(hand_over{peer_id{to}});
  peer.forgets_what_it_said();
  if (!out.send.empty())
    CHECK(std::holds_alternative<timeout_now>(out.send.front()));
  return out.why_not + (out.send.empty() ? "" : "asked " + std::to_string(about(out.send.front()).to.value()));
}

forwarded_batch passed_on(std::uint64_t number) {
  forwarded_batch one;
  one.number = number;
  one.who.count = 1;
  return one;
}

} // namespace

TEST_CASE("A leader at a limit of its process hands over, and blames no full disk") {
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  peer.receives_reply(2, 1);
  std::string logged;
  for (const auto& each : peer.hears(disk_room{true, disk_fault::file_too_large}).facts)
    logged += each.what + '\n';
  CHECK(logged.find("event=hands_over heir=2 reason=resource_limit") != std::string::npos);
  CHECK(logged.find("disk_full") == std::string::npos);
}

SCENARIO("a leader finishes what it took before it hands over, and takes nothing new") {
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  peer.receives_reply(2, 1);
  peer.receives_reply(3, 1);
  REQUIRE(peer.proposes("x").first);
  CHECK(hands_over(peer).empty()); // Nobody is asked yet.
  CHECK(peer.core().is_handing_over());
  CHECK(peer.proposes("y").why == refusal::no_leader);
  CHECK(peer.begins_read(1) == refusal::no_leader);
  peer.disk_catches_up();
  peer.forgets_what_it_said();
  peer.receives_reply(3, 2);
  CHECK(peer.says<timeout_now>().about.to == peer_id{3}); // Node 2 does not have all yet.
  WHEN("that one is elected") {
    peer.hears(asks_for_vote(3, peer.term() + 1, {term_number{peer.term()}, log_index{2}}));
    // Who was asked says so, and is not refused for the leader's sake.
    auto request = asks_for_vote(3, peer.term() + 1, {term_number{peer.term()}, log_index{2}});
    request.transfer = true;
    peer.hears(request);
    CHECK_FALSE(peer.core().is_leader());
    CHECK(peer.leadership_ended);
  }
  WHEN("it does not run") {
    peer.receives_reply(2, 2);
    CHECK(peer.is_silent()); // It has time.
    for (int i = 0; i < 11; ++i) {
      peer.receives_reply(2, 2);
      peer.receives_reply(3, 2);
      peer.wait(100ms);
    }
    CHECK(peer.says<timeout_now>().about.to == peer_id{2}); // Another is asked.
    for (int i = 0; i < 35; ++i) {
      peer.receives_reply(2, 2);
      peer.receives_reply(3, 2);
      peer.wait(100ms);
    }
    CHECK(peer.core().is_leader());
    CHECK_FALSE(peer.core().is_handing_over());
    CHECK(peer.proposes("z").first);
  }
}

SCENARIO("a leader does not wait long for a follower that lacks much, however often it is asked to") {
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  peer.receives_reply(2, 1);
  peer.receives_reply(3, 1);
  REQUIRE(peer.proposes("x").first);
  peer.disk_catches_up();
  peer.receives_reply(2, 2);
  int served = 0;
  for (int i = 0; i < 50; ++i) {
    const auto was_leaving = peer.core().is_handing_over();
    if (was_leaving || i == 0)
      CHECK(hands_over(peer, 3).empty());
    peer.wait(100ms);
    peer.receives_reply(2, 2);
    peer.receives_reply(3, 1);
    served += peer.core().is_handing_over() ? 0 : 1;
  }
  CHECK(served >= 39); // All but the first second.
  CHECK(peer.core().is_leader());
}

SCENARIO("a leader says why it does not hand over") {
  lone_peer follower;
  CHECK_FALSE(hands_over(follower).empty());
  lone_peer alone{1, 1};
  alone.becomes_leader();
  CHECK_NE(hands_over(alone).find("no other voting member"), std::string::npos);
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  CHECK_NE(hands_over(peer, 1).find("already"), std::string::npos);
  CHECK_NE(hands_over(peer, 4).find("no voting member"), std::string::npos);
  peer.receives_reply(2, 1);
  CHECK_FALSE(hands_over(peer, 3).empty()); // It has not replied yet.
  peer.receives_reply(3, 0);
  CHECK(hands_over(peer, 3).empty()); // It is waited for.
  CHECK(hands_over(peer, 2) == "asked 2");
}

SCENARIO("what a leader has refused goes to the next one, but never behind a later operation that was taken") {
  forwarded_batches under_way;
  for (std::uint64_t number = 1; number <= 4; ++number)
    under_way.add(passed_on(number));
  under_way.note_refused(*under_way.find(2, 0));
  under_way.note_refused(*under_way.find(4, 0));
  CHECK(under_way.take_refused().empty()); // What became of 3 is open.
  WHEN("the one between them is refused, too") {
    under_way.note_refused(*under_way.find(3, 0));
    CHECK(under_way.take_refused().size() == 3);
    CHECK(under_way.take_refused().empty());
    CHECK(under_way.find(1, 0) != nullptr);
  }
  WHEN("the one between them was taken") {
    CHECK(under_way.take_refused_before(*under_way.find(3, 0)).size() == 1);
    under_way.take(3);
    CHECK(under_way.take_refused().size() == 1);
  }
  WHEN("nobody knows what became of it") {
    CHECK(under_way.take_if([](const auto& each) { return !each.is_refused; }).size() == 2);
    CHECK(under_way.take_refused().size() == 2);
  }
}
