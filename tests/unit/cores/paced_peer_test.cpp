// A peer on a host of groups, which begins a pre-vote only when its host gives it a turn.
#include "tests/unit/cores/lone_peer.hpp"

namespace paced_peer_test {

using namespace troupe;
using namespace troupe::test;

SCENARIO("a paced peer with a full disk campaigns at its third timeout, once it has a turn") {
  lone_peer peer{1, 3};
  peer.core().pace_campaigns();
  peer.hears(disk_room{true});
  for (int timeout = 1; timeout <= 3; ++timeout)
    peer.waits_in_vain_for_a_leader();
  CHECK(peer.is_silent());
  peer.hears(raft_event::campaign_turn{});
  CHECK(peer.requests_for_votes().size() == 2);
}

TEST_CASE("The groups of a host take turns among equal successors, and pass over a host that has handed over") {
  const auto host = std::make_shared<host_state>(bounds{}, gather_limits{});
  const auto count_successors = [&](peer_id named = nobody) {
    std::map<std::uint64_t, int> counts;
    for (std::uint32_t group = 1; group <= 100; ++group) {
      lone_peer peer{1, 3, {}, {}, group_id{group}};
      peer.becomes_leader();
      peer.core().pace_campaigns();
      peer.core().join_host(host);
      peer.disk_catches_up();
      peer.receives_reply(2, 1);
      peer.receives_reply(3, 1);
      ++counts[about(peer.hears(hand_over{named}).send.at(0)).to.value()];
      peer.core().leave_host();
    }
    return counts;
  };
  const auto even = count_successors();
  CHECK(std::min(even.at(2), even.at(3)) >= 35);
  const instant now{1000s};
  host->note_handover(peer_id{2}, now);
  CHECK(count_successors().at(3) == 100);
  CHECK(count_successors(peer_id{2}).at(2) == 100);
  host->note_restart(peer_id{2});
  CHECK(count_successors() == even);
  host->note_handover(peer_id{2}, now - 1min);
  CHECK(count_successors() == even);
}

} // namespace paced_peer_test
