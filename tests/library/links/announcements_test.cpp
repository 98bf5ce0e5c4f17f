// Links carry the address at which each node serves clients.
#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"

namespace troupe::testing::announcements_test {

namespace {

const link_identity second_node{"test", peer_id{2}, disk(2), 1, {20}};
const announcement of_first{{"10.0.0.1", 7001}, "one"};
const announcement of_second{{"::1", 7002}, "two"};

void announce_first(host& one) {
  caf::anon_send(one.door.acceptor, announce{of_first, caf::actor_cast<announcements_listener>(one.local)});
  CHECK(await<announcements>(one.local).members.empty());
}

} // namespace

TEST_CASE("an announcement goes out on an open link, and on each later one") {
  raw_door door;
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  const std::pair expected{link_frame::announcement, encode(of_first)};
  {
    auto end = door.welcome(second_node);
    one.await_up(2);
    announce_first(one);
    CHECK(end.hear_past_pings() == expected);
  }
  CHECK(door.welcome(second_node).hear_past_pings() == expected);
}

TEST_CASE("the program receives a member's announcement, and the end of its link") {
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
  announce_first(one);
  auto end = enter(one.door.bound.port, second_node, peer_id{1});
  REQUIRE(end.say(link_frame::announcement, encode(of_second)));
  CHECK(await<announcements>(one.local).members.at(peer_id{2}) == announced_member{of_second, true});

  REQUIRE(end.say(link_frame::announcement, encode(of_second) + 'x'));
  CHECK(end.hear_closing().reason == link_refusal::malformed);
  CHECK(await<announcements>(one.local).members.at(peer_id{2}) == announced_member{of_second, false});
}

} // namespace troupe::testing::announcements_test
