// An idle leader sends fewer heartbeats, and goes back to the usual ones as soon as anything happens.
#include "actors/peer/validate.hpp"
#include "actors/replicator/progress.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::test::idle_leader_test {

namespace {

peer_options with_idle_heartbeat(duration interval = 200ms) {
  peer_options options;
  options.times.idle_heartbeat = interval;
  return options;
}

struct resting_leader : lone_peer {
  explicit resting_leader(const peer_options& options = with_idle_heartbeat()) : lone_peer{1, 3, {}, options} {
    on_output = [this](const raft_output& out) { is_idle = out.news ? out.news->is_idle : is_idle; };
    becomes_leader();
    disk_catches_up();
  }

  /// Goes from tick to tick. Follower 2 has the whole log; follower 3 answers with `third`, if at all.
  void rests(duration span, std::optional<std::uint64_t> third) {
    for (const auto end = now() + span; now() < end; wait(until_tick())) {
      hears_of_follower(2, last());
      if (third)
        hears_of_follower(3, *third);
    }
  }
  [[nodiscard]] duration until_tick() { return core().next_deadline() - now(); }

  bool is_idle = false; ///< As the replicators were told last.
};

} // namespace

TEST_CASE("A leader is idle after the longest election timeout without a request, until the next one") {
  resting_leader leader;
  leader.rests(900ms, 1);
  CHECK_FALSE(leader.is_idle);
  CHECK(leader.until_tick() == 100ms);
  leader.rests(10s, 1);
  REQUIRE(leader.core().is_leader());
  CHECK(leader.is_idle);
  CHECK(leader.until_tick() == 200ms);

  SUBCASE("a write") {
    REQUIRE(leader.proposes("x").first);
    leader.disk_catches_up();
  }
  SUBCASE("a read") {
    REQUIRE_FALSE(leader.begins_read(1));
    leader.flushes();
  }
  CHECK_FALSE(leader.is_idle);
  leader.rests(900ms, leader.last());
  CHECK_FALSE(leader.is_idle);
}

TEST_CASE("A leader is not idle while a member lacks entries or does not answer") {
  resting_leader leader;
  leader.rests(3s, 0);
  CHECK_FALSE(leader.is_idle);
  leader.rests(1s, 1);
  CHECK(leader.is_idle);
  leader.rests(600ms, std::nullopt);
  CHECK_FALSE(leader.is_idle);
  CHECK(leader.until_tick() == 100ms);
}

TEST_CASE("Without a longer idle heartbeat a leader is never idle") {
  for (const auto& options : {peer_options{}, with_idle_heartbeat(50ms)}) {
    resting_leader leader{options};
    leader.rests(3s, 1);
    CHECK_FALSE(leader.is_idle);
    CHECK(leader.until_tick() == 100ms);
  }
}

TEST_CASE("An idle leader that nobody answers steps down") {
  resting_leader leader;
  leader.rests(3s, 1);
  const auto began = leader.now();
  while (leader.core().is_leader() && leader.now() < began + 5s)
    leader.wait(leader.until_tick());
  CHECK(leader.now() - began <= 1100ms);
}

TEST_CASE("A replicator keeps to the interval that its leader has named last") {
  progress replicator{{{}, peer_id{1}, peer_id{2}, term_number{5}}, 1, {}, with_idle_heartbeat()};
  const instant begin{1000s};
  leader_news news{begin + 10s, {}, {}, 0, {}, {}, true};
  const auto first = replicator.step(news, begin);
  REQUIRE_EQ(first.send.size(), 1);
  CHECK(first.beat_at == begin + 200ms);
  CHECK_EQ(replicator.step(beat_due{}, begin + 200ms).send.size(), 1);
  news.is_idle = false;
  static_cast<void>(replicator.step(news, begin + 210ms));
  const auto next = replicator.step(beat_due{}, begin + 400ms);
  CHECK_EQ(next.send.size(), 1);
  CHECK(next.beat_at == begin + 500ms);
}

TEST_CASE("All followers' idle heartbeats and the leader's tick fall together, whenever each began") {
  const instant begin{1000s};
  for (const auto offset : {1ms, 100ms, 199ms}) {
    progress replicator{{{}, peer_id{1}, peer_id{2}, term_number{5}}, 1, {}, with_idle_heartbeat()};
    CHECK(replicator.step(leader_news{begin + 10s, {}, {}, 0, {}, {}, true}, begin + offset).beat_at == begin + 200ms);

    resting_leader leader;
    leader.wait(offset + 100ms);
    leader.rests(3s, 1);
    CHECK(leader.core().next_deadline().time_since_epoch() % 200ms == 0ms);
  }
}

TEST_CASE("Two idle heartbeats must fit into the shortest election timeout") {
  CHECK(validate(with_idle_heartbeat(249ms)).has_value());
  CHECK_NE(validate(with_idle_heartbeat(250ms)).error_or("").find("times.idle_heartbeat"), std::string::npos);
}

} // namespace troupe::test::idle_leader_test
