// A program follows and moves the leadership of its nodes.
#include "tests/library/replicated/nodes.hpp"

#include <malloc.h>

namespace troupe::library::leadership_test {

TEST_CASE("Operations before the first leader wait for it, and run in order") {
  nodes_of three;
  auto& first = three.start(0, std::make_shared<counter>());
  auto five = first.submit("5");
  auto seven = first.submit("7");
  auto value = first.read("");
  CHECK(first.wait_for_leader(50ms) == nobody);
  three.start(1, std::make_shared<counter>());
  three.start(2, std::make_shared<counter>());
  CHECK(five.get().answer == "5");
  CHECK(seven.get().answer == "12");
  CHECK(value.get().is_answered());
  CHECK(first.wait_for_leader(patience) != nobody);
}

TEST_CASE("Without a first leader, an operation is refused as not run at its deadline, or at a stop") {
  nodes_of three;
  three.adjust = [](node_config& config) { config.options.client_deadline = 300ms; };
  auto& alone = three.start(0, std::make_shared<counter>());
  for (int i = 0; i < 2; ++i) { // The second comes after a whole deadline without a leader.
    const auto began = std::chrono::steady_clock::now();
    CHECK(alone.submit("1").get().refused == refusal::no_leader);
    CHECK(std::chrono::steady_clock::now() - began >= 300ms);
  }
  three.adjust = [](node_config&) {};
  auto waiting = three.start(0, std::make_shared<counter>()).read("");
  three[0].stop();
  CHECK(waiting.get().refused == refusal::stopped);
  CHECK(three[0].wait_for_leader(duration::max()) == nobody);
  CHECK(three[0].transfer().what == change_result::kind::not_done);
}

TEST_CASE("A callback and an actor receive the leadership, a transfer, new members and the stop") {
  nodes_of three;
  for (std::size_t i = 0; i < 3; ++i)
    three.start(i, std::make_shared<counter>());
  REQUIRE(three[0].submit("1").get().is_answered());
  const auto old = three.leader();
  const peer_id heir{(old + 1) % 3 + 1};
  SUBCASE("a callback") {
    three[old].watch_leadership(
        [test = caf::actor_cast<caf::actor>(three.test)](const leadership_change& now) { caf::anon_send(test, now); });
  }
  SUBCASE("an actor") {
    watch_leadership(three[old], caf::actor_cast<leadership_actor>(three.test));
  }
  const auto next = [&] { return next_message<leadership_change>(three.test); };
  const auto first = next();
  CHECK(first.is_leader);
  CHECK(first.role == "leader");
  CHECK(first.leader == peer_id{old + 1});
  CHECK(first.members.size() == 3);

  CHECK(three[old + 1].transfer().why == "this node does not lead");
  CHECK(three[old].transfer(peer_id{9}).what == change_result::kind::not_done);
  REQUIRE(eventually([&] { return three[old].transfer(heir).what == change_result::kind::done; }));
  auto seen = next();
  while (seen.leader != heir)
    seen = next();
  CHECK(seen.role == "follower");
  CHECK(seen.term > first.term);

  const member_change add{member_change::kind::add, peer_id{4}, free_addresses(1).front()};
  REQUIRE(three[old].change_members(add).what == change_result::kind::done);
  while (seen.members.size() != 4)
    seen = next();
  three[old].stop();
  while (seen.role != "stopped")
    seen = next();
  CHECK(seen.leader == nobody);
}

TEST_CASE("A program that polls for the leader leaves no memory behind") {
  nodes_of one{1};
  REQUIRE(one.start(0, std::make_shared<counter>()).submit("1").get().is_answered());
  constexpr std::size_t polls = 2000;
  const auto before = ::mallinfo2().uordblks;
  for (std::size_t i = 0; i < polls; ++i)
    REQUIRE(one[0].wait_for_leader(0s) == peer_id{1});
  REQUIRE(one[0].state().is_leader); // The peer has dropped its listeners by now.
  CHECK(::mallinfo2().uordblks < before + 150 * polls);
}

} // namespace troupe::library::leadership_test
