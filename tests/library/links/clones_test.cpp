#include "actors/link/identity_checks.hpp"
#include "actors/link/unconfirmed_calls.hpp"
#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"
#include "tests/support/free_ports.hpp"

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

/// Returns the node with members 1 and 2, and with node 4, which they have added at `fourth`.
link_identity with_new_member(const link_identity& me, const endpoint& second, const endpoint& fourth) {
  auto grown = with_members(me, 3, second);
  grown.members.members[peer_id{4}] = {.disk = disk(4), .address = to_string(fourth), .votes = true};
  return grown;
}

/// Returns the options of node 1, which knows the members 1 and 2.
link_options beside(const endpoint& second) {
  auto options = options_of(1);
  options.me = with_members(options.me, 1, second);
  return options;
}

void set_leader(host& at, peer_id leader) {
  peer_news news;
  news.leadership.leader = leader;
  caf::anon_send(at.door.acceptor, news);
  caf::anon_send(at.door.acceptor, watch_health{caf::actor_cast<health_listener>(at.listener)});
  await<inbound_links>(at.listener); // The acceptor has the news.
}

void await_new_member(host& at) {
  await<links_changed>(at.local, [](const links_changed& m) { return m.linked.members.has(peer_id{4}, disk(4)); });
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

TEST_CASE("a node that is moved listens at its new address, and one that is replaced leaves that to its successor") {
  for (const bool is_replaced : {false, true}) {
    auto options = options_of(1);
    options.me = with_members(options.me, 1, {"127.0.0.1", 2});
    host one{options};
    one.open({});
    const auto port = free_port();
    auto next = with_members(options.me, 2, {"127.0.0.1", 2}).members;
    auto& own = next.members.at(peer_id{1});
    if (is_replaced) {
      next.removed.push_back({peer_id{1}, own.disk, own.address});
      own = {.since = 2, .ticket_hash = "of a ticket"};
    }
    own.address = to_string(endpoint{"127.0.0.1", port});
    one.local->request(one.door.acceptor, patience, members_committed{next})
        .receive([] {}, [](const caf::error&) { FAIL("the acceptor does not reply"); });
    CHECK(is_free_port(port) == is_replaced);
  }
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

TEST_CASE("members come from a recorded start or from the node's own dial, and from no other caller") {
  auto me = with_members(start_of(1, 1), 1, {"127.0.0.1", 2});
  identity_checks checks{me, {{peer_id{2}, record_of(2, 5)}}};
  const auto believes = [&](const link_identity& caller, bool is_inbound) {
    const auto out = checks.step(identity_checks::hello_heard{introduce(caller, peer_id{1}), is_inbound, 1});
    if (!out.former_members)
      CHECK(out.verdicts.at(0).refusal.value().reason == link_refusal::unconfirmed);
    return me.members.version > 1;
  };
  const auto moved = [](const link_identity& caller) { return with_members(caller, 2, {"127.0.0.1", 12}); };
  auto refused_clone = start_of(2, 5);
  refused_clone.start_ids.front() = 999;
  CHECK_FALSE(believes(moved(start_of(2, 6)), true));
  CHECK_FALSE(believes(moved(refused_clone), true));
  CHECK_FALSE(believes(with_new_member(start_of(4, 1), {"127.0.0.1", 2}, {"127.0.0.1", 4}), true));
  SUBCASE("the recorded start names them") {
    CHECK(believes(moved(start_of(2, 5)), true));
  }
  SUBCASE("a start names them that was found at the member's address") {
    CHECK(believes(moved(start_of(2, 6)), false));
  }
}

TEST_CASE("a node never dials an address that only a caller names, with or without a leader") {
  raw_door elsewhere;
  const endpoint named{"127.0.0.1", elsewhere.port()};
  const auto second = free_address();
  host one{beside(second)};
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 5)}});
  for (const auto leader : {peer_id{2}, nobody}) {
    set_leader(one, leader);
    for (int call = 0; call < 5; ++call) {
      CHECK(call_as(one, with_members(start_of(2, 6), 2, named)) == link_refusal::unconfirmed);
      CHECK(call_as(one, with_new_member(start_of(4, 1), second, named)) == link_refusal::unconfirmed);
      CHECK_FALSE(elsewhere.is_dialed_within(one.options.retry_most));
    }
  }
}

TEST_CASE("a member that joined while a node was down is dialed once it calls, if the node has its address") {
  raw_door there;
  const endpoint fourth{"127.0.0.1", there.port()};
  const auto second = free_address();
  host one{beside(second)};
  SUBCASE("the settings list it") {
    one.listed[peer_id{4}] = fourth;
  }
  SUBCASE("the log has its invitation") {
    one.options.me.members.members[peer_id{4}] = {.address = to_string(fourth), .ticket_hash = "hash"};
  }
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 5)}});
  CHECK_FALSE(there.is_dialed_within(one.options.retry_most));
  const auto joined = with_new_member(start_of(4, 1), second, fourth);
  CHECK(call_as(one, joined) == link_refusal::unconfirmed);
  const auto end = there.welcome(joined);
  await_new_member(one);
  one.await_up(4);
}

TEST_CASE("a node that has missed a new member asks its linked members, but only without a leader") {
  raw_door there;
  const endpoint second{"127.0.0.1", there.port()};
  const auto fourth = free_address();
  host one{beside(second)};
  one.open({{peer_id{2}, second}}, {{peer_id{2}, record_of(2, 5)}});
  const auto before = there.welcome(with_members(start_of(2, 5), 1, second));
  one.await_up(2);
  const auto is_dialed_after_call = [&] {
    REQUIRE(call_as(one, with_new_member(start_of(4, 1), second, fourth)) == link_refusal::unconfirmed);
    return there.is_dialed_within(one.options.retry_most / 2);
  };
  set_leader(one, peer_id{2});
  for (int call = 0; call < 10; ++call)
    CHECK_FALSE(is_dialed_after_call());
  set_leader(one, nobody);
  for (const auto until = std::chrono::steady_clock::now() + patience; !is_dialed_after_call();)
    REQUIRE(std::chrono::steady_clock::now() < until);
  SUBCASE("the change is real") {
    const auto after = there.welcome(with_new_member(start_of(2, 5), second, fourth));
    await_new_member(one);
  }
  SUBCASE("clones made it, and the new link stays") {
    const auto after = there.welcome(with_members(start_of(2, 5), 1, second));
    one.await_up(2);
    for (int call = 0; call < 10; ++call)
      CHECK_FALSE(is_dialed_after_call());
  }
}
