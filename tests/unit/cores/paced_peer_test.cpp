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

} // namespace paced_peer_test
