// The steps of a change of members, and what its request is answered.
#include "actors/members/pending_changes.hpp"

#include <doctest/doctest.h>

using namespace troupe;

namespace {

using goal = change_request::kind;

membership three_founders() {
  membership made{7, 1};
  for (const std::uint8_t id : {1, 2, 3})
    made.members[peer_id{id}] = {.disk = uuid{{id}}, .address = "a:" + std::to_string(id), .votes = true};
  return made;
}

/// As a leader does, up to the next configuration that is not joint.
change_step::kind take_step(membership& present, change_request& request) {
  const auto step = plan_change(present, request);
  if (step.what == change_step::kind::next) {
    request.begun_with = step.members.version;
    present = step.members.is_joint() ? leave_joint(step.members) : step.members;
    CHECK(decode_membership(encode(present)) == present);
  }
  return step.what;
}

} // namespace

TEST_CASE("members: replace removes the old disk first, and keeps the address and a learner's role") {
  for (const bool votes : {true, false}) {
    auto present = three_founders();
    present.members[peer_id{3}].votes = votes;
    present.members[peer_id{3}].stays_learner = !votes;
    change_request request{goal::replace, peer_id{3}, {}, false, "hash"};
    take_step(present, request);
    CHECK(present.find(peer_id{3}) == nullptr);
    take_step(present, request);
    CHECK(take_step(present, request) == change_step::kind::done);
    CHECK(present.members.at(peer_id{3}) == member_record{{}, "a:3", present.version, "hash", false, false, !votes});
    CHECK(plan_change(present, {goal::join, peer_id{3}, {}, false, "hash", uuid{{3}}}).what
          == change_step::kind::refused);
  }
}

TEST_CASE("members: anybody ends a group's half-done replacement, unless that host was removed meanwhile") {
  const peer_id host{3};
  const auto repair = [&](const membership& seen) {
    return change_request{.what = goal::replace, .id = host, .disk = uuid{{9}}, .checked_with = seen.version};
  };
  auto present = three_founders();
  auto late = repair(present);
  change_request removal{goal::remove, host};
  SUBCASE("the asker crashes") {
    take_step(present, late);
    REQUIRE(present.find(host) == nullptr);
    CHECK(present.awaits_disk(host));
    auto other = repair(present);
    CHECK(take_step(present, other) == change_step::kind::next);
    CHECK(present.has(host, uuid{{9}}));
  }
  SUBCASE("a removal comes first") {
    take_step(present, removal);
    CHECK(take_step(present, late) == change_step::kind::refused);
  }
  SUBCASE("a removal comes between the two steps") {
    take_step(present, late);
    CHECK(take_step(present, removal) == change_step::kind::next);
    CHECK(take_step(present, removal) == change_step::kind::done);
    CHECK(take_step(present, late) == change_step::kind::refused);
  }
  CHECK_FALSE(present.awaits_disk(host));
}

TEST_CASE("members: a group takes the new disks of its hosts in any order, and keeps their addresses") {
  auto present = three_founders();
  std::uint8_t disk = 10;
  for (const std::uint64_t id : {2, 1, 1, 3, 2}) {
    change_request repair{.what = goal::replace, .id = peer_id{id}, .disk = uuid{{++disk}}};
    take_step(present, repair);
    take_step(present, repair);
    REQUIRE(present.has(peer_id{id}, uuid{{disk}}));
    CHECK(present.members.at(peer_id{id}).address == "a:" + std::to_string(id));
    present.members.at(peer_id{id}).votes = true;
  }
}

TEST_CASE("members: a member is listed as a voter only once it can stand in for another") {
  auto present = three_founders();
  present.members[peer_id{3}].votes = false;
  const auto joint = plan_change(present, {goal::promote, peer_id{3}}).members;
  REQUIRE(joint.is_joint());
  CHECK(joint.listed().front().role == member_role::voter);
  CHECK(joint.listed().back().role == member_role::catching_up);
  CHECK(leave_joint(joint).listed().back().role == member_role::voter);
}

TEST_CASE("members: of two removals that were checked against the same members, only one passes") {
  auto present = three_founders();
  const auto removal = [version = present.version](std::uint64_t id) {
    return *decode_change_request(
        encode(change_request{.what = goal::remove, .id = peer_id{id}, .checked_with = version}));
  };
  auto first = removal(1);
  auto second = removal(2);
  // Release 0.3 reads only removals of this size.
  CHECK(encode(first).size() == encode(change_request{.what = goal::remove, .id = peer_id{1}}).size());
  CHECK_FALSE(
      decode_change_request(encode(change_request{.what = goal::remove, .id = peer_id{1}, .index = log_index{7}}))
          ->checked_with);
  CHECK(take_step(present, first) == change_step::kind::next);
  CHECK(take_step(present, second) == change_step::kind::refused);
  CHECK(take_step(present, first) == change_step::kind::done);
  CHECK(present.members.size() == 2);
}

TEST_CASE("members: one move for each member reaches any assignment of addresses") {
  for (unsigned assignment = 0; assignment < 4 * 4 * 4; ++assignment) {
    const auto address_of = [&](std::uint64_t id) {
      return "a:" + std::to_string(1 + (assignment >> (2 * id - 2)) % 4);
    };
    auto present = three_founders();
    for (const std::uint64_t id : {1, 2, 3}) {
      change_request request{goal::move, peer_id{id}, address_of(id)};
      take_step(present, request);
      CHECK(take_step(present, request) == change_step::kind::done);
    }
    for (const auto& [id, member] : present.members)
      CHECK(member.address == address_of(id.value()));
  }
}

TEST_CASE("members: two requests for one id do not undo each other for ever") {
  for (const auto rival : {goal::add, goal::remove, goal::replace}) {
    auto present = three_founders();
    change_request first{goal::add, peer_id{4}, "a:4", false, "first"};
    change_request second{rival, peer_id{4}, "a:4", false, "second"};
    for (int turn = 0; turn < 20; ++turn)
      take_step(present, turn % 2 == 0 ? first : second);
    CHECK(present.version <= 4);
  }
}

TEST_CASE("members: without a leader, a program is sent to the manual, since troupe recover refuses a group_host") {
  pending_changes pending;
  pending.add(1, {goal::promote, peer_id{3}}, instant{});
  const auto why = pending.step(nobody, three_founders(), instant{}).ended.at(0).second.result.why;
  CHECK(why.ends_with("see docs/develop/production.md)"));
}

TEST_CASE("members: a change is not done only if every question was answered, and none wrote an entry") {
  using std::chrono::seconds;
  const auto end_after = [](const std::vector<change_step::kind>& answers) {
    pending_changes pending;
    const std::uint64_t number = 1;
    pending.add(number, {goal::promote, peer_id{3}}, instant{seconds{5}});
    for (const int second : {0, 2}) // The first question is not answered in time.
      CHECK(pending.step(peer_id{1}, {}, instant{seconds{second}}).ask.size() == 1);
    for (const auto each : answers)
      CHECK(pending.step(number, {each}).ended.empty());
    return pending.step(peer_id{1}, {}, instant{seconds{5}}).ended.at(0).second.result.what;
  };
  CHECK(end_after({change_step::kind::later, change_step::kind::later}) == change_result::kind::not_done);
  CHECK(end_after({change_step::kind::later}) == change_result::kind::unknown);
  CHECK(end_after({change_step::kind::next, change_step::kind::later}) == change_result::kind::unknown);
}

TEST_CASE("members: a ticket with any digit changed, or cut anywhere, is no ticket") {
  const auto text = to_string(join_ticket{"troupe", peer_id{3}, "secret", three_founders()});
  CHECK(parse_ticket('"' + text + "\"\r\n").value().members == three_founders());
  for (std::size_t at = 0; at < text.size(); ++at) {
    CHECK_FALSE(parse_ticket(text.substr(0, at)));
    CHECK_FALSE(parse_ticket(std::string{text}.replace(at, 1, text[at] == '0' ? "1" : "0")));
  }
}
