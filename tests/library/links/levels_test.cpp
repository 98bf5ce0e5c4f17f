// Links report the feature levels of other nodes to the peer, and pass on this node's promise.
#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"

namespace troupe::testing::levels_test {

namespace {

link_identity second_node(node_levels levels) {
  return {"test", peer_id{2}, disk(2), 1, {20}, 0, {}, {}, levels};
}

link_options supporting_level_2() {
  auto options = options_of(1);
  options.me.levels = {2, 1};
  return options;
}

void expect_report(host& at, node_levels levels, bool is_connected) {
  const auto report = await<level_report>(at.local);
  CHECK(report.peer == peer_id{2});
  CHECK(report.disk == disk(2));
  CHECK(report.levels == levels);
  CHECK(report.is_connected == is_connected);
}

} // namespace

TEST_CASE("the peer receives a member's levels, its later promise, and the end of its link") {
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
  {
    auto end = enter(one.door.bound.port, second_node({2, 1}), peer_id{1});
    expect_report(one, {2, 1}, true);
    REQUIRE(end.say(link_frame::promise, encode_level(2)));
    expect_report(one, {2, 2}, true);
  }
  expect_report(one, {2, 2}, false);
}

TEST_CASE("a promise that is cut short, or above the supported level, ends the link") {
  for (const auto& head : {std::string{"x"}, encode_level(3)}) {
    host one{options_of(1)};
    one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
    auto end = enter(one.door.bound.port, second_node({2, 1}), peer_id{1});
    expect_report(one, {2, 1}, true);
    REQUIRE(end.say(link_frame::promise, head));
    CHECK(end.hear_closing().reason == link_refusal::malformed);
    expect_report(one, {2, 1}, false);
  }
}

TEST_CASE("a promise goes out on an open link, and in the hello of the next one") {
  raw_door door;
  host one{supporting_level_2()};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  {
    auto end = door.welcome(second_node({2, 1}));
    one.await_up(2);
    expect_report(one, {2, 1}, false); // The member has not dialled.
    caf::anon_send(one.door.acceptor, peer_news{.levels = {1, {2, 2}}});
    CHECK(end.hear_past_pings() == std::pair{link_frame::promise, encode_level(2)});
  }
  CHECK(decode_hello(door.accept().hear().value().second).value().levels == node_levels{2, 2});
}

TEST_CASE("a promise that is made during the handshake follows it") {
  raw_door door;
  host one{supporting_level_2()};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  auto end = door.accept();
  CHECK(decode_hello(end.hear().value().second).value().levels == node_levels{2, 1});
  one.tell(2, level_state{1, {2, 2}});
  REQUIRE(end.say(link_frame::hello_ack, encode(introduce(second_node({2, 1}), peer_id{1}))));
  CHECK(end.hear_past_pings() == std::pair{link_frame::promise, encode_level(2)});
}

} // namespace troupe::testing::levels_test
