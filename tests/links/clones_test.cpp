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
