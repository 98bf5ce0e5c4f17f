#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"

using namespace troupe;
using namespace troupe::testing;

namespace {

/// A batch of one operation, `bytes` long, from node 1 to node 2.
forward request_batch_of(std::size_t bytes, std::uint64_t number) {
  entry_block_builder block;
  block.add(entry_kind::command, std::string(bytes, 'x'));
  forward m;
  m.about = {group_id{5}, peer_id{1}, peer_id{2}, term_number{}};
  m.number = number;
  m.block = block.take();
  return m;
}

/// As a peer does it, that hears what comes of it.
void pass_on(host& from, forward m) {
  from.local->send(from.dialers.at(peer_id{2}), std::move(m));
}

void expect_refused(host& from, std::uint64_t number, refusal why) {
  const auto came = await<forward_reply>(from.local);
  CHECK(came.number == number);
  CHECK(came.offset == 0);
  CHECK(came.refused == static_cast<std::uint8_t>(why));
  CHECK(came.about.group == group_id{5});
  CHECK(came.about.from == peer_id{2});
  CHECK(came.about.to == peer_id{1});
}

} // namespace

TEST_CASE("operations for a node that no link reaches are refused at once: they have certainly not been passed on") {
  host one{options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", free_port()}}});
  pass_on(one, request_batch_of(100, 7));
  expect_refused(one, 7, refusal::no_leader);
}

TEST_CASE("law 6: operations that a link's queue has no room for are refused at once, as busy") {
  raw_door door;
  auto options = options_of(1);
  options.queue_bytes = std::size_t{1} << 20;
  host one{options};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  auto end = door.welcome(node_two); // It reads nothing until the first refusal.
  one.await_up(2);
  constexpr std::uint64_t all = 200;
  for (std::uint64_t number = 1; number <= all; ++number)
    pass_on(one, request_batch_of(std::size_t{1} << 18, number));
  CHECK(await<forward_reply>(one.local).refused == static_cast<std::uint8_t>(refusal::busy));
  std::uint64_t refused = 1;
  // What was not refused was sent, and nothing else. Pings end each wait for a frame.
  for (std::uint64_t sent = 0; refused + sent < all;) {
    if (comes<forward_reply>(one.local, 0ms)) {
      ++refused;
      continue;
    }
    const auto came = end.hear();
    REQUIRE(came);
    sent += came->first == static_cast<link_frame>(message_type::forward) ? 1 : 0;
  }
  CHECK(refused < all);
  const auto last = request_batch_of(100, all + 1);
  pass_on(one, last);
  CHECK((end.hear_past_pings().second == encode(last).head));
  CHECK_FALSE(comes<forward_reply>(one.local, 50ms)); // There is room again.
}
