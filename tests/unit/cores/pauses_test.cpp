// A pause of the process counts for no silence.
#include "actors/loop/pause_meter.hpp"
#include "tests/unit/cores/lone_peer.hpp"
#include "tests/unit/cores/progress_steps.hpp"

namespace pauses_test {

using namespace troupe;
using namespace troupe::test;

TEST_CASE("A loop's pauses are its late wakes and its long turns, and not its sleep") {
  pause_meter meter;
  instant now{1000s};
  meter.expect_turn(now, now + 1s);
  CHECK(meter.sum(now += 1s + pause_meter::tolerance) == 0s);
  CHECK(meter.sum(now += 6s) == 6s);
  meter.expect_turn(now, {});
  CHECK(meter.sum(now += 2s + pause_meter::tolerance) == 8s);
  meter.expect_turn(now, instant::max());
  CHECK(meter.sum(now + 1h) == 8s);
}

TEST_CASE("A leader that was paused logs that, and blames neither its disk nor its followers") {
  lone_peer peer;
  std::string logged;
  peer.on_output = [&](const raft_output& out) {
    for (const auto& each : out.facts)
      logged += each.what + '\n';
  };
  peer.becomes_leader();
  peer.disk_catches_up();
  peer.receives_reply(2, 1);
  const auto sent_at = peer.follower(2).sent_at;
  REQUIRE(peer.proposes("just before").first);
  peer.is_paused(6s);
  CHECK(peer.core().is_leader());
  CHECK(logged.contains("event=paused ms=6000"));
  CHECK(peer.follower(2).sent_at == sent_at);
  CHECK(peer.core().confirmed_at(peer.now()) == sent_at); // Stale reads count the pause.
}

TEST_CASE("A leader that is cut off steps down, however much of the time it pauses") {
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  for (duration awake{}; awake <= 1s + 100ms; awake += pause_meter::tolerance) {
    peer.is_paused(2s);
    peer.wait(pause_meter::tolerance);
  }
  CHECK_FALSE(peer.core().is_leader());
}

TEST_CASE("A leader counts replies whose round trips were long only by its own pauses") {
  lone_peer peer;
  peer.becomes_leader();
  peer.disk_catches_up();
  for (int round = 0; round < 40; ++round) {
    follower_heard report{peer_id{2}, peer.state().term(), 1, log_index{1}, 0, peer.now()};
    report.paused = peer.state().paused;
    peer.is_paused(2s);
    peer.wait(100ms);
    peer.hears(report);
  }
  CHECK(peer.core().is_leader());
}

TEST_CASE("A follower that was paused stays loyal, and waits for the rest of its election timeout") {
  lone_peer peer{1, 3, remembers({}, 1)};
  peer.hears(sends_entries(2, 1, {}));
  peer.forgets_what_it_said();
  peer.is_paused(6s);
  CHECK(peer.is_silent());
  peer.hears(asks_whether_it_would(3, 2));
  CHECK_FALSE(peer.says<vote_reply>().granted);
  peer.waits_in_vain_for_a_leader();
  CHECK(peer.core().is_candidate());
}

TEST_CASE("A heartbeat that has waited for the leader's news after a pause leaves with those") {
  progress core{{{}, peer_id{1}, peer_id{2}, term_number{1}}, 1, {}, {}};
  instant now{1000s};
  static_cast<void>(core.step(leader_news{now + 500ms, {}, {}, 0, {}}, now));
  now += 6s;
  CHECK(core.step(beat_due{}, now).send.empty());
  CHECK(core.step(leader_news{now + 500ms, {}, {}, 0, {}}, now).send.size() == 1);
}

} // namespace pauses_test
