// When a node promises a feature level, when a leader appends it, and what a request for it gets.
#include "actors/peer/policies/level_agreement.hpp"

#include <doctest/doctest.h>

namespace troupe::level_agreement_test {

namespace {

using std::chrono::seconds;
using phase = level_agreement::context::phase;

/// Node 1 of three.
struct member {
  explicit member(const level_options& options = {{2, 1}}) : core{peer_id{1}, options} {
    for (const std::uint8_t id : {1, 2, 3})
      members.members[peer_id{id}] = {.disk = uuid{{id}}, .votes = true};
  }

  level_agreement::output step(const auto& event) {
    return core.step(event, {members, raft, peer_id{2}, leading_term}, now);
  }
  level_agreement::output report(std::uint8_t id, node_levels levels, bool is_connected = true) {
    return step(level_report{peer_id{id}, uuid{{id}}, levels, is_connected});
  }
  level_agreement::output request(feature_level level = 2) {
    return step(level_event::request{7, level, now + seconds{5}});
  }
  level_outcome outcome_at_deadline() {
    now = core.deadline();
    return step(level_event::tick{}).replies.at(0).outcome;
  }

  level_agreement core;
  membership members;
  phase raft = phase::running;
  term_number leading_term;
  instant now;
};

} // namespace

TEST_CASE("A node promises nothing unless it wants the level, or sees a promise that it supports") {
  member one;
  CHECK_FALSE(one.report(2, {2, 1}).promise);
  CHECK_FALSE(one.report(3, {3, 1}).promise);
  CHECK(one.core.is_settled());
  CHECK_FALSE(one.report(3, {3, 3}).promise);
  CHECK(one.report(2, {2, 2}).promise == 2);
  CHECK_FALSE(one.step(level_event::tick{}).promise);

  member held_back{{{1, 1}}};
  CHECK_FALSE(held_back.report(2, {2, 2}).promise);
}

TEST_CASE("A wanted level is promised once all members are connected and support it, learners included") {
  member one{{{2, 1}, 1, 2}};
  one.members.members.at(peer_id{3}).votes = false;
  one.members.members[peer_id{4}] = {.ticket_hash = "only invited"};
  CHECK_FALSE(one.report(3, {2, 1}, false).promise);
  CHECK_FALSE(one.report(2, {2, 1}).promise);
  CHECK_FALSE(one.report(3, {1, 1}).promise);
  one.raft = phase::waiting;
  CHECK_FALSE(one.report(3, {2, 1}).promise);
  one.raft = phase::running;
  CHECK(one.step(level_event::tick{}).promise == 2);
  CHECK(one.core.state().own.promised == 1); // It is not durable yet.
  CHECK(one.step(level_promised{2}).changed == level_state{1, {2, 2}});
}

TEST_CASE("After a restart the level may only lag, unless a member is known to lack the promise") {
  member one{{{4, 4}}};
  one.report(2, {4, 4});
  one.request(4);
  CHECK(one.outcome_at_deadline().may_lag);
  one.report(3, {4, 3}, false);
  one.request(4);
  CHECK_FALSE(one.outcome_at_deadline().may_lag);
}

TEST_CASE("A founder wants level 3 only until it meets a member that supports less") {
  const auto promise_after = [](const level_options& options, feature_level first_supported) {
    member one{options};
    CHECK_FALSE(one.report(3, {first_supported, 1}).promise);
    CHECK_FALSE(one.report(3, {3, 1}).promise);
    return one.report(2, {3, 1}).promise;
  };
  const level_options founder{.own = {3, 1}, .is_founder = true};
  CHECK(promise_after(founder, 3) == 3);
  CHECK(promise_after(founder, 2) == 2);
  CHECK(promise_after(founder, 1) == 2);
  CHECK(promise_after({.own = {3, 1}, .wanted = 3, .is_founder = true}, 2) == 3); // An embedding program's maximum.
}

TEST_CASE("A leader appends the level once per term, when all members have promised it durably") {
  member one;
  one.leading_term = term_number{4};
  CHECK_FALSE(one.report(2, {2, 2}).append);
  CHECK_FALSE(one.report(3, {2, 2}, false).append);
  CHECK(one.step(level_promised{2}).append == 2);
  CHECK(one.report(3, {2, 1}).append == 2); // The proposal was refused, and this report is late.
  CHECK_FALSE(one.step(level_event::appended{2}).append);
  one.leading_term = {};
  CHECK_FALSE(one.step(level_event::tick{}).append);
  one.leading_term = term_number{6};
  CHECK(one.step(level_event::tick{}).append == 2);
  const auto out = one.step(level_event::applied{2});
  CHECK_FALSE(out.append);
  CHECK(out.changed == level_state{2, {2, 2}});
  CHECK(one.core.is_settled());
  CHECK_FALSE(one.step(level_event::applied{1}).changed);
}

TEST_CASE("The promise of a replaced disk does not count for its successor") {
  member one{{{2, 2}}};
  one.leading_term = term_number{1};
  one.report(3, {2, 2});
  one.members.members.at(peer_id{3}).disk = uuid{{9}};
  CHECK_FALSE(one.report(2, {2, 2}).append);
  CHECK_FALSE(one.step(level_report{peer_id{3}, uuid{{9}}, {2, 1}, true}).append);
  CHECK(one.step(level_report{peer_id{3}, uuid{{9}}, {2, 2}, true}).append == 2);
}

TEST_CASE("From the start of its own promise on, a node admits only disks that have promised") {
  member one;
  CHECK(one.core.admits(1));
  one.report(2, {2, 2});
  CHECK_FALSE(one.core.admits(1));
  CHECK(one.core.admits(2));
}

TEST_CASE("A node promises a level that it finds in a copied log") {
  CHECK(member{}.step(level_event::applied{2}).promise == 2);
}

TEST_CASE("A request gets its reply when the level is applied") {
  member one;
  CHECK(one.request(1).replies.at(0).outcome.is_in_force);
  one.report(2, {2, 1});
  one.report(3, {2, 1});
  CHECK(one.request().promise == 2);
  CHECK(one.step(level_promised{2}).replies.empty());
  const auto replies = one.step(level_event::applied{2}).replies;
  REQUIRE(replies.size() == 1);
  CHECK(replies[0].asker == 7);
  CHECK(replies[0].outcome.is_in_force);
  CHECK(one.core.deadline() == instant::max());
}

TEST_CASE("A request fails at once for a member that supports less, and leaves no wish behind") {
  member one;
  CHECK(one.request(3).replies.at(0).outcome.prevented_by == peer_id{1});
  one.report(2, {2, 1});
  one.report(3, {1, 1});
  const auto outcome = one.request().replies.at(0).outcome;
  CHECK_FALSE(outcome.is_in_force);
  CHECK(outcome.prevented_by == peer_id{3});
  CHECK(outcome.why_not.starts_with("node 3 supports only feature level 1"));
  CHECK_FALSE(one.report(3, {2, 1}).promise);
}

TEST_CASE("A request that runs out of time names the cause") {
  member one;
  one.report(2, {2, 1});
  one.report(3, {2, 1}, false);
  CHECK(one.request().replies.empty());
  CHECK(one.outcome_at_deadline().why_not.starts_with("node 3 is not connected"));
  one.report(3, {2, 1});
  one.request();
  CHECK(one.outcome_at_deadline().why_not.starts_with("node 1 has not promised"));
  one.step(level_promised{2});
  one.report(2, {2, 2}, false);
  one.request();
  CHECK(one.outcome_at_deadline().why_not.starts_with("node 3 has not promised"));
  one.report(3, {2, 2});
  one.request();
  CHECK(one.outcome_at_deadline().prevented_by == nobody);
  one.request();
  one.raft = phase::stopped;
  CHECK(one.step(level_event::tick{})
            .replies.at(0)
            .outcome.why_not.starts_with("the node has stopped; the way back is closed"));
}

} // namespace troupe::level_agreement_test
