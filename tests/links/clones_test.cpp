#include "actors/link/identity_checks.hpp"
#include "actors/link/unconfirmed_calls.hpp"
#include "tests/links/host.hpp"
#include "tests/links/raw_end.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::testing;

namespace {

/// Returns the node in that boot. Each boot has a start id of its own.
link_identity start_of(std::uint64_t id, std::uint64_t boot) {
  link_identity me{"test", peer_id{id}, disk(id), boot, {}};
  for (auto each = boot; each > 0; --each)
    me.start_ids.push_back(100 * id + each);
  return me;
}

acquaintance record_of(std::uint64_t id, std::uint64_t boot) {
  return {disk(id), boot, 100 * id + boot};
}

/// Such a node dials again only when it is called. So a test that passes has not waited for a backoff.
link_options without_retries(const link_identity& me, const endpoint& listen) {
  auto options = options_of(me.self.value());
  options.me = me;
  options.listen = listen;
  options.retry_least = options.retry_most = 3 * patience;
  return options;
}

endpoint free_address() {
  return {"127.0.0.1", free_port()};
}

/// Dials `to` as `me`. Returns why the link is closed after the reply.
link_refusal call_as(host& to, const link_identity& me) {
  auto end = raw_end::dial(to.door.bound.port);
  REQUIRE(end.say(link_frame::hello, encode(introduce(me, to.options.me.self))));
  REQUIRE(end.hear().value().first == link_frame::hello_ack);
  end.say(encode(heartbeat(me.self.value(), to.options.me.self.value(), 666)));
  end.say(link_frame::closing, encode_closing({}));
  return end.hear_closing().reason;
}

/// Returns the node with members 1 and 2, whose version rises with each move of node 2.
link_identity with_members(link_identity me, std::uint64_t version, const endpoint& second) {
  me.members.version = version;
  me.members.members[peer_id{1}] = {.disk = disk(1), .address = "127.0.0.1:1", .votes = true};
  me.members.members[peer_id{2}] = {.disk = disk(2), .address = to_string(second), .votes = true};
  return me;
}

} // namespace

TEST_CASE("U10: a clone at another address is ignored, and the original keeps both links") {
  const auto first = free_address();
  const auto second = free_address();
  host one{without_retries(start_of(1, 1), first)};
  host two{without_retries(start_of(2, 5), second)};
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 5)}});
  two.open({{peer_id{1}, first}}, {{peer_id{1}, record_of(1, 1)}});
  one.await_up(2);
  two.await_up(1);
  for (const auto boot : {6U, 6U, 7U})
    CHECK(call_as(one, start_of(2, boot)) == link_refusal::unconfirmed);
  two.tell(1, heartbeat(2, 1, 1));
  CHECK(await<append_entries>(one.local).number == 1);
  one.tell(2, heartbeat(1, 2, 2));
  CHECK(await<append_entries>(two.local).number == 2);
  CHECK_FALSE(comes<peer_identified>(one.listener, 0ms));
  CHECK_FALSE(comes<link_down>(one.listener, 0ms));
  CHECK_FALSE(comes<link_down>(two.listener, 0ms));
}

TEST_CASE("U10: a clone that calls while the original is down does not shut it out") {
  const auto second = free_address();
  host one{options_of(1)};
  SUBCASE("the original was met") {
    one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 5)}});
  }
  SUBCASE("only its disk is known, as after a join") {
    one.open({{peer_id{2}, second}}, {{peer_id{2}, {disk(2)}}});
  }
  auto clone = start_of(2, 6);
  clone.start_ids.front() = 999;
  CHECK(call_as(one, clone) == link_refusal::unconfirmed);
  host two{without_retries(start_of(2, 6), second)};
  two.open({{peer_id{1}, one.door.bound}});
  CHECK(await<peer_identified>(one.listener).met == record_of(2, 6));
  two.await_up(1);
  CHECK(call_as(one, clone) == link_refusal::old_disk);
}

TEST_CASE("a restarted node is linked without a backoff, also if the other has restarted too") {
  const auto first = free_address();
  const auto second = free_address();
  std::uint64_t boot_of_one = 1;
  SUBCASE("one restart") {}
  SUBCASE("two restarts") {
    boot_of_one = 2;
  }
  host one{without_retries(start_of(1, boot_of_one), first)};
  host two{without_retries(start_of(2, 2), second)};
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 1)}});
  two.open({{peer_id{1}, first}}, {{peer_id{1}, record_of(1, 1)}});
  one.await_up(2);
  two.await_up(1);
  CHECK(await<peer_identified>(one.listener).met == record_of(2, 2));
}

TEST_CASE("a link to a start that has vanished ends when the next start keeps calling") {
  raw_door there;
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", there.port()}}}, {{peer_id{2}, record_of(2, 1)}});
  const auto vanished = there.welcome(start_of(2, 1));
  one.await_up(2);
  const auto until = std::chrono::steady_clock::now() + patience;
  while (!comes<link_down>(one.listener, 10ms)) {
    REQUIRE(std::chrono::steady_clock::now() < until);
    REQUIRE(call_as(one, start_of(2, 2)) == link_refusal::unconfirmed);
  }
  const auto restarted = there.welcome(start_of(2, 2));
  one.await_up(2);
  const auto end = enter(one.door.bound.port, start_of(2, 2), peer_id{1});
}

TEST_CASE("a start that cannot be reached is not received, and counts as a link in one direction") {
  host one{options_of(1)};
  one.open({{peer_id{2}, free_address()}}, {{peer_id{2}, record_of(2, 1)}});
  auto options = options_of(2);
  options.me = start_of(2, 2);
  host two{options};
  two.open({{peer_id{1}, one.door.bound}});
  const auto until = std::chrono::steady_clock::now() + patience;
  for (inbound_links links; !links.members[peer_id{2}].is_up; links = await<inbound_links>(one.listener)) {
    REQUIRE(std::chrono::steady_clock::now() < until);
    two.tell(1, heartbeat(2, 1, 1));
    REQUIRE_FALSE(comes<append_entries>(one.local, 20ms));
    caf::anon_send(one.door.acceptor, watch_health{caf::actor_cast<health_listener>(one.listener)});
  }
  CHECK_FALSE(comes<peer_identified>(one.listener, 0ms));
}

TEST_CASE("a node that waits for its disk does not call a start that it cannot answer yet") {
  raw_door there;
  host one{options_of(1), false};
  one.open({{peer_id{2}, {"127.0.0.1", there.port()}}}, {{peer_id{2}, record_of(2, 1)}});
  auto first = there.welcome(start_of(2, 2));
  first.say(link_frame::closing, encode_closing({link_refusal::unconfirmed, {}}));
  auto met = await<peer_identified>(one.listener).met;
  CHECK_FALSE(there.is_dialed_within(5 * one.options.retry_most));
  SUBCASE("the record becomes durable") {}
  SUBCASE("the other node restarts meanwhile") {
    CHECK(call_as(one, start_of(2, 3)) == link_refusal::unconfirmed);
    const auto second = there.welcome(start_of(2, 3));
    met = await<peer_identified>(one.listener).met;
    CHECK(met == record_of(2, 3));
  }
  caf::anon_send(one.door.acceptor, peer_noted{peer_id{2}, met});
  const auto last = there.welcome(start_of(2, met.boot));
  one.await_up(2);
}

TEST_CASE("a node that waits for its disk dials the member's next disk") {
  raw_door there;
  const endpoint second{"127.0.0.1", there.port()};
  auto options = options_of(1);
  options.me = with_members(options.me, 1, second);
  host one{options, false};
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 1)}});
  static_cast<void>(there.welcome(start_of(2, 2)));
  await<peer_identified>(one.listener);
  auto replaced = with_members(options.me, 2, second).members;
  replaced.members.at(peer_id{2}).disk = disk(22);
  caf::anon_send(one.dialers.at(peer_id{2}), members_committed{replaced});
  CHECK(there.is_dialed_within(patience));
}

TEST_CASE("a pause for a slow disk is no sign of a clone, and calls that go on are") {
  unconfirmed_calls calls{1s};
  const instant begin{1h};
  CHECK_FALSE(calls.note(peer_id{2}, begin));
  CHECK_FALSE(calls.note(peer_id{2}, begin + 2400ms));
  CHECK(calls.lasting(begin + 2400ms).empty());
  CHECK(calls.note(peer_id{2}, begin + 3400ms));
  CHECK(calls.lasting(begin + 3400ms).contains(peer_id{2}));
}

TEST_CASE("a move that only an unconfirmed caller names is believed once the cluster is lost") {
  auto me = with_members(start_of(1, 1), 1, {"127.0.0.1", 2});
  identity_checks checks{me, {{peer_id{2}, record_of(2, 5)}}};
  const auto believes = [&](const link_identity& caller, bool is_inbound, bool is_in_contact) {
    const auto words = introduce(with_members(caller, 2, {"127.0.0.1", 12}), peer_id{1});
    const auto out = checks.step(identity_checks::hello_heard{words, is_inbound, 1, is_in_contact});
    if (!out.former_members)
      CHECK(out.verdicts.at(0).refusal.value().reason == link_refusal::unconfirmed);
    CHECK(out.moved_by_caller.size() == (out.former_members && !is_in_contact ? 1U : 0U));
    return me.members.version == 2;
  };
  auto refused_clone = start_of(2, 5);
  refused_clone.start_ids.front() = 999;
  CHECK_FALSE(believes(start_of(2, 6), true, true));
  CHECK_FALSE(believes(start_of(3, 1), true, true)); // The clones have added it.
  CHECK_FALSE(believes(refused_clone, true, false));
  SUBCASE("the cluster is lost") {
    CHECK(believes(start_of(2, 6), true, false));
  }
  SUBCASE("the recorded start names it") {
    CHECK(believes(start_of(2, 5), true, true));
  }
  SUBCASE("a start names it that was found at the member's address") {
    CHECK(believes(start_of(2, 6), false, true));
  }
}

TEST_CASE("a node does not dial a clone's new address while it has a leader, or has just lost one") {
  raw_door elsewhere;
  const auto second = free_address();
  auto options = options_of(1);
  options.me = with_members(options.me, 1, second);
  host one{options};
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 5)}});
  const auto clone = with_members(start_of(2, 6), 2, {"127.0.0.1", elsewhere.port()});
  for (const auto leader : {peer_id{2}, nobody}) {
    peer_news news;
    news.leadership.leader = leader;
    caf::anon_send(one.door.acceptor, news);
    caf::anon_send(one.door.acceptor, watch_health{caf::actor_cast<health_listener>(one.listener)});
    await<inbound_links>(one.listener); // The acceptor has the news.
    for (int call = 0; call < 3; ++call) {
      CHECK(call_as(one, clone) == link_refusal::unconfirmed);
      CHECK_FALSE(elsewhere.is_dialed_within(options.retry_most));
    }
  }
}
