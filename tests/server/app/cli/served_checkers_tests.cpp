// The checkers of the simulator's Redis clients: what they let pass, and which lies of a server they find.
#include "app/workloads/served/cache_checker.hpp"
#include "app/workloads/served/channel_checker.hpp"
#include "app/workloads/served/journal_checker.hpp"
#include "app/workloads/served/queue_checker.hpp"

#include <doctest/doctest.h>

using namespace troupe::served;

TEST_CASE("I34: A journal's checker finds stale, lost, doubled and refused writes") {
  constexpr auto size = journal_checker::token_bytes;
  journal_checker seen;
  const auto first = seen.begin_write();
  const auto second = seen.begin_write();
  const auto early_read = seen.begin_read();
  REQUIRE(seen.sees_length(first, size) == "");
  SUBCASE("concurrent operations take effect in any order, and a retry gets the same reply") {
    CHECK(seen.sees_value(early_read, "") == "");
    CHECK(seen.sees_value(seen.begin_read(), first.token + second.token) == "");
    CHECK(seen.sees_length(second, 2 * size) == "");
    CHECK(seen.sees_length(first, size) == "");
  }
  SUBCASE("a stale read") {
    CHECK(seen.sees_value(seen.begin_read(), "") == "has 0 tokens behind an operation, and had 1 before that began");
  }
  SUBCASE("a lost write") {
    CHECK(seen.sees_length(second, size) == "has t2...... at place 1, where t1...... was");
  }
  SUBCASE("a write that runs twice") {
    CHECK(seen.sees_value(early_read, first.token + first.token) == "has t1...... at place 1 and at place 2");
  }
  SUBCASE("a write that is seen, and then refused") {
    CHECK(seen.sees_value(early_read, first.token + second.token) == "");
    CHECK(seen.refused(second) == "has t2......, whose write was refused");
  }
  SUBCASE("a write that is refused, and then seen") {
    CHECK(seen.refused(second) == "");
    CHECK(seen.sees_value(early_read, first.token + second.token) == "has t2......, whose write was refused");
    CHECK(seen.sees_length(early_read, 2 * size) == "has 16 bytes, which its writes do not explain");
  }
}

TEST_CASE("D5, D6: A queue's checker finds doubled and lost elements") {
  queue_checker seen;
  const auto element = seen.begin_push();
  CHECK(seen.missing(0) == "");
  SUBCASE("an element that is received") {
    seen.acknowledged(element);
    CHECK(seen.received(element) == "");
    CHECK(seen.missing(0) == "");
    CHECK(seen.received(element) == "D5: el1 reaches two clients");
  }
  SUBCASE("an element may be gone only in an answer that its client has missed") {
    seen.acknowledged(element);
    CHECK(seen.missing(1) == "D6: el1 was pushed, and is neither given to a client nor there");
    seen.answered(element);
    CHECK(seen.missing(1) == "");
    CHECK(seen.missing(0) == "D6: more elements were popped than clients have received or may have missed");
  }
  SUBCASE("a refused push") {
    CHECK(seen.refused(element) == "");
    CHECK(seen.received(element) == "D5: el1 is there, and its push was refused");
  }
}

TEST_CASE("I33: A channel's checker finds a second order, and lost, doubled and refused messages") {
  channel_checker seen;
  const auto before = seen.begin_publish();
  auto one = seen.subscribed();
  auto other = seen.subscribed();
  const auto a = seen.begin_publish();
  const auto b = seen.begin_publish();
  seen.acknowledged(before);
  seen.acknowledged(a);
  const auto c = seen.begin_publish();
  REQUIRE(seen.received(one, b) == "");
  REQUIRE(seen.received(one, a) == "");
  REQUIRE(seen.received(one, c) == "");
  SUBCASE("the same order") {
    for (const auto& each : {b, a, c})
      CHECK(seen.received(other, each) == "");
  }
  SUBCASE("a second order") {
    CHECK(seen.received(other, a) == "");
    CHECK(seen.received(other, b)
          == "I33: a subscriber receives m3 right behind m2, and another has a different order");
  }
  SUBCASE("a lost message") {
    CHECK(seen.received(other, c) == "I33: a subscriber receives m4, and not the acknowledged m2 before it");
  }
  SUBCASE("a doubled message") {
    CHECK(seen.received(one, a) == "I33: a subscriber receives m2 twice");
  }
  SUBCASE("a refused message") {
    CHECK(seen.refused(c) == "I33: a subscriber receives m4, which was refused");
    const auto d = seen.begin_publish();
    CHECK(seen.refused(d) == "");
    CHECK(seen.received(one, d) == "I33: a subscriber receives m5, which was refused");
  }
}

TEST_CASE("I36: A cache's checker finds an invalidation that is late, and one that is early") {
  cache_checker seen;
  const auto* const violation = "I36: a reply shows version 2, while the client still caches version 1 of a";
  seen.keep("a", 1);
  CHECK(seen.shown(1) == "");
  CHECK(seen.shown(2) == violation);
  seen.invalidate("a");
  CHECK(seen.shown(2) == "");
  seen.keep("a", 1); // The invalidation has overtaken this reply.
  CHECK(seen.shown(2) == violation);
  seen.invalidate_all();
  CHECK(seen.shown(2) == "");
}
