// A peer's timer may share a heartbeat's wake-up, but no election comes later for that.
#include "actors/peer/peer_core.hpp"

#include <doctest/doctest.h>

namespace troupe::timer_slack_test {

namespace {

/// The timer that the event sets.
set_timer timer_after(peer_core& peer, auto event, instant now) {
  const auto out = peer.step(event, now);
  for (const auto& each : out.actions)
    if (const auto* timer = std::get_if<set_timer>(&each))
      return *timer;
  FAIL("no timer is set");
  return {};
}

} // namespace

TEST_CASE("An election timer may fire early but never late, and is then set again for the same time") {
  peer_core_parts parts{peer_id{1}, {}, {}, {}, {}};
  parts.members.known = membership::of(configuration::of({peer_id{1}, peer_id{2}, peer_id{3}}));
  parts.options.times.heartbeat = std::chrono::milliseconds{50};
  const instant begin{std::chrono::seconds{1}};
  peer_core peer{parts, begin};

  const auto first = timer_after(peer, raft_event::begin{}, begin);
  CHECK(first.slack.late == duration::zero());
  REQUIRE(first.slack.early > parts.options.times.heartbeat);

  const auto early = begin + first.after - first.slack.early;
  const auto second = timer_after(peer, deadline_due{first.epoch}, early);
  CHECK_EQ(peer.describe(early).role, "follower");
  CHECK(early + second.after == begin + first.after);
  CHECK(second.slack.early == duration::zero());
  CHECK(second.slack.late == duration::zero());

  static_cast<void>(timer_after(peer, deadline_due{second.epoch}, early + second.after));
  CHECK_EQ(peer.describe(early + second.after).role, "candidate");
}

} // namespace troupe::timer_slack_test
