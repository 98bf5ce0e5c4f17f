// When a peer warns of its applier, and when a leader hands over because of it.
#include "actors/peer/policies/applier_watch.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::applier_watch_test {

namespace {

using namespace test;

/// A leader of three that commits an entry each 100 ms. The test decides how far each member applies.
struct watched_leader {
  /// Returns a member's applied index for a commit index; nothing if it is unknown.
  using applier = std::function<std::optional<std::uint64_t>(std::uint64_t)>;
  static applier hangs_at(std::uint64_t index) {
    return [index](std::uint64_t commit) { return std::min(index, commit); };
  }
  static applier lags_by(std::uint64_t count) {
    return [count](std::uint64_t commit) { return commit - std::min(count, commit); };
  }

  explicit watched_leader(peer_options options = {}) : leader{1, 3, {}, std::move(options)} { leader.becomes_leader(); }

  /// Returns when the first handover began; nothing if none did within `span`.
  std::optional<duration> run(duration span) {
    for (const auto began = leader.now(); leader.now() - began < span;) {
      if (!is_idle)
        leader.proposes("x");
      leader.disk_catches_up();
      for (const std::uint64_t id : {2, 3}) {
        follower_heard report{peer_id{id}, leader.state().term(), 1, log_index{leader.last()}, 0, leader.now()};
        report.times = follower_times{};
        if (const auto applied = appliers.at(id)(leader.commit()))
          report.applied = log_index{*applied};
        leader.hears(report);
      }
      leader.core().set_applied(log_index{appliers.at(1)(leader.commit()).value()}, std::nullopt);
      leader.wait(100ms);
      context.now = leader.now();
      if (answers_queries)
        watch.handle({});
      leader.forgets_what_it_said();
      if (watch.tick(is_evaluating, {}) != nobody
          && leader.hears(hand_over{nobody, handover_reason::apply_behind}).why_not.empty())
        return leader.now() - began;
    }
    return std::nullopt;
  }

  /// The applier gets a query, and so a probe, which it never answers.
  void hang_in_query() {
    run(1s);
    is_idle = true;
    context.emit(answer_queries{});
    watch.admit_requests();
  }

  [[nodiscard]] auto warnings() const {
    return std::ranges::count_if(context.out.actions, [](const peer_action& each) {
      return std::holds_alternative<fact>(each) && std::get<fact>(each).what.starts_with("event=apply_stalled");
    });
  }

  lone_peer leader;
  peer_context context{leader.core(), leader.state(), leader.now()};
  applier_watch watch{context};
  std::map<std::uint64_t, applier> appliers{{1, lags_by(0)}, {2, lags_by(0)}, {3, lags_by(0)}};
  bool is_evaluating = false;
  bool is_idle = false;
  bool answers_queries = false;
};

} // namespace

TEST_CASE_FIXTURE(watched_leader, "A stuck leader hands over after ten timeouts, to a voter that keeps up") {
  appliers[1] = hangs_at(2);
  SUBCASE("the other one hangs too") {
    appliers[2] = hangs_at(3);
  }
  SUBCASE("the other one is of an older release") {
    appliers[2] = [](std::uint64_t) { return std::nullopt; };
  }
  const auto after = run(1min).value();
  CHECK(after >= 5s);
  CHECK(after <= 5500ms);
  CHECK(leader.says<timeout_now>().about.to == peer_id{3});
}

TEST_CASE_FIXTURE(watched_leader, "A leader stays while no voter is known to serve better") {
  SUBCASE("all hang, the followers a little later") {
    appliers = {{1, hangs_at(2)}, {2, hangs_at(3)}, {3, hangs_at(10)}};
  }
  SUBCASE("all lag by ten seconds") {
    appliers = {{1, lags_by(100)}, {2, lags_by(95)}, {3, lags_by(100)}};
  }
  SUBCASE("the leader lags by less than ten timeouts") {
    appliers[1] = lags_by(45);
  }
  SUBCASE("a long command ends a second later at the leader") {
    const auto ends_at = [](std::uint64_t end) { return [end](std::uint64_t at) { return at < end ? 1 : at; }; };
    appliers = {{1, ends_at(310)}, {2, ends_at(300)}, {3, ends_at(300)}};
  }
  SUBCASE("the followers are of an older release") {
    appliers[1] = hangs_at(2);
    appliers[2] = appliers[3] = [](std::uint64_t) { return std::nullopt; };
  }
  SUBCASE("the leader runs a script") {
    appliers[1] = hangs_at(2);
    is_evaluating = true;
  }
  CHECK_FALSE(run(1min));
}

TEST_CASE_FIXTURE(watched_leader, "Handovers that fail come ever more rarely") {
  appliers[1] = hangs_at(2);
  REQUIRE(run(1min));
  for (const duration wait : {4s, 8s, 16s, 32s, 32s})
    CHECK(run(1min) == wait);
}

TEST_CASE_FIXTURE(watched_leader, "A peer warns once a minute of an applier without progress") {
  SUBCASE("a slow one makes progress") {
    appliers[1] = appliers[2] = appliers[3] = [](std::uint64_t commit) { return commit / 10; };
    run(1min);
    CHECK(warnings() == 0);
  }
  SUBCASE("a stuck one makes none") {
    appliers[1] = appliers[2] = appliers[3] = hangs_at(2);
    run(5s);
    CHECK(warnings() == 0);
    run(59s);
    CHECK(warnings() == 1);
    run(2s);
    CHECK(warnings() == 2);
  }
}

TEST_CASE_FIXTURE(watched_leader, "A leader whose query hangs hands over, and writes no entry for that") {
  hang_in_query();
  const auto last = leader.last();
  SUBCASE("to a voter that works") {
    appliers[2] = hangs_at(0); // That is how a follower reports its own hang.
    const auto after = run(1min).value();
    CHECK(after >= 5s);
    CHECK(after <= 7s);
    CHECK(leader.says<timeout_now>().about.to == peer_id{3});
  }
  SUBCASE("not if all others hang, too") {
    appliers[2] = appliers[3] = hangs_at(0);
    CHECK_FALSE(run(1min));
    CHECK(warnings() == 1);
  }
  SUBCASE("not if all are in one long handler, which the followers begin later and end sooner") {
    REQUIRE_FALSE(run(6s));
    appliers[2] = appliers[3] = hangs_at(0);
    REQUIRE_FALSE(run(2s));
    appliers[2] = appliers[3] = lags_by(0);
    REQUIRE_FALSE(run(500ms));
    watch.handle({.answers_probe = true});
    CHECK_FALSE(run(1min));
  }
  SUBCASE("not while a long queue of queries moves") {
    answers_queries = true;
    CHECK_FALSE(run(1min));
    CHECK(warnings() == 0);
  }
  CHECK(leader.last() == last);
}

TEST_CASE_FIXTURE(watched_leader, "Entries that need no service hide no hang of that service") {
  hang_in_query();
  REQUIRE_FALSE(run(1s));
  is_idle = false;
  CHECK(run(1min).value() <= 6s);
}

TEST_CASE("A program's client deadline sets what a hang is, up to a minute") {
  for (const auto& [deadline, limit] : {std::pair<duration, duration>{1s, 5s}, {20s, 20s}, {1h, 60s}}) {
    peer_options options;
    options.client_deadline = deadline;
    watched_leader group{options};
    group.hang_in_query();
    const auto late_by = group.run(2min).value() - limit;
    CHECK(late_by >= 0s);
    CHECK(late_by <= 2s);
  }
}

} // namespace troupe::applier_watch_test
