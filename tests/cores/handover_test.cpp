// A leader that hands over (thesis 3.10), and what happens to operations that come when nobody leads.
#include "actors/peer/forwarded_batches.hpp"
#include "actors/peer/kept_batches.hpp"
#include "tests/cores/lone_peer.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

std::string hands_over(lone_peer& peer, std::uint64_t to = 0) {
  peer.forgets_what_it_said();
  peer_output out;
  auto why_not = peer.core().hand_over(peer_id{to}, peer.now(), out);
  if (!out.send.empty())
    CHECK(std::holds_alternative<timeout_now>(out.send.front()));
  return why_not + (out.send.empty() ? "" : "asked " + std::to_string(about(out.send.front()).to.value()));
}

using batches = forwarded_batches<int>;

batches::batch passed_on(operation what = operation::command) {
  batches::batch one;
  one.what = what;
  one.count = 1;
  return one;
}

} // namespace

SCENARIO("a leader finishes what it took before it hands over, and takes nothing new") {
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  peer.hears_of_follower(2, 1);
  peer.hears_of_follower(3, 1);
  REQUIRE(peer.proposes("x").first);
  CHECK(hands_over(peer).empty()); // Nobody is asked yet.
  CHECK(peer.core().is_handing_over());
  CHECK(peer.proposes("y").why == refusal::no_leader);
  CHECK(peer.core().begin_read(1, peer.now()) == refusal::no_leader);
  peer.disk_catches_up();
  peer.forgets_what_it_said();
  peer.hears_of_follower(3, 2);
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
    peer.hears_of_follower(2, 2);
    CHECK(peer.is_silent()); // It has time.
    for (int i = 0; i < 11; ++i) {
      peer.hears_of_follower(2, 2);
      peer.hears_of_follower(3, 2);
      peer.wait(100ms);
    }
    CHECK(peer.says<timeout_now>().about.to == peer_id{2}); // Another is asked.
    for (int i = 0; i < 35; ++i) {
      peer.hears_of_follower(2, 2);
      peer.hears_of_follower(3, 2);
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
  peer.hears_of_follower(2, 1);
  REQUIRE(peer.proposes("x").first);
  peer.disk_catches_up();
  peer.hears_of_follower(2, 2);
  int served = 0;
  for (int i = 0; i < 50; ++i) {
    const auto was_leaving = peer.core().is_handing_over();
    if (was_leaving || i == 0)
      CHECK(hands_over(peer, 3).empty());
    peer.wait(100ms);
    peer.hears_of_follower(2, 2);
    peer.hears_of_follower(3, 1);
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
  peer.hears_of_follower(2, 1);
  CHECK(hands_over(peer, 3).empty()); // It was there when this one was elected, and is waited for.
  CHECK(hands_over(peer, 2) == "asked 2");
}

SCENARIO("what a leader has refused goes to the next one, but never behind a later operation that was taken") {
  batches under_way;
  for (std::uint64_t number = 1; number <= 4; ++number)
    under_way.add(number, passed_on());
  under_way.note_refused(2);
  under_way.note_refused(4);
  CHECK(under_way.has_refused());
  CHECK(under_way.take_refused().empty()); // What became of 3 is open.
  WHEN("the one between them is refused, too") {
    under_way.note_refused(3);
    CHECK(under_way.take_refused().size() == 3);
    CHECK_FALSE(under_way.has_refused());
    CHECK(under_way.find(1, 0) != nullptr);
  }
  WHEN("the one between them was taken") {
    CHECK(under_way.take_refused_before(3).size() == 1);
    under_way.erase(3);
    CHECK(under_way.take_refused().size() == 1);
  }
  WHEN("nobody knows what became of it") {
    CHECK(under_way.take_if([](const auto& each) { return !each.is_refused; }).size() == 2);
    CHECK(under_way.take_refused().size() == 2);
  }
}

SCENARIO("kept operations keep their order, and their deadlines") {
  kept_batches<int> kept;
  const instant then{1000s};
  for (std::uint64_t number = 3; number <= 4; ++number)
    kept.push_back({0, number, operation::command, {}, then + number * 1s});
  kept.push_front({{0, 1, operation::command, {}, then + 9s}, {0, 2, operation::command, {}, then + 1s}});
  const auto overdue = kept.take_overdue(then + 3s);
  REQUIRE(overdue.size() == 2);
  CHECK(overdue[0].number == 2);
  CHECK(overdue[1].number == 3);
  const auto left = kept.take_all();
  REQUIRE(left.size() == 2);
  CHECK(left[0].number == 1);
  CHECK(left[1].number == 4);
  CHECK(kept.empty());
}
