// When a peer warns of its applier, and when a leader hands over because of it.
#include "actors/peer/policies/applier_watch.hpp"
#include "tests/cores/lone_peer.hpp"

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

  watched_leader() { leader.becomes_leader(); }

  /// Returns when the first handover began; nothing if none did within `span`.
  std::optional<duration> run(duration span) {
    for (const auto began = leader.now(); leader.now() - began < span;) {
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
      if (const auto due = watch.tick(is_evaluating, {})) {
        leader.forgets_what_it_said();
        leader.hears(*due);
        return leader.now() - began;
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] auto warnings() const {
    return std::ranges::count_if(context.out.actions, [](const peer_action& each) {
      return std::get<fact>(each).what.starts_with("event=apply_stalled");
    });
  }

  lone_peer leader;
  peer_context context{leader.core(), leader.state(), leader.now()};
  applier_watch watch{context};
  std::map<std::uint64_t, applier> appliers{{1, lags_by(0)}, {2, lags_by(0)}, {3, lags_by(0)}};
  bool is_evaluating = false;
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

TEST_CASE("A leader whose query hangs appends one no-op, if that can lead to a handover") {
  peer_options options;
  std::uint64_t size = 3;
  bool has_script = false;
  bool progresses = false;
  std::uint64_t no_ops = 0;
  SUBCASE("as usual") {
    no_ops = 1;
  }
  SUBCASE("not while a long queue of queries moves") {
    progresses = true;
  }
  SUBCASE("not if its indices are the course's") {
    options.term_start_no_op = false;
  }
  SUBCASE("not if it is alone") {
    size = 1;
  }
  SUBCASE("not behind a script, which must give way instead") {
    has_script = true;
  }
  lone_peer leader{1, size, {}, options};
  if (size == 1) {
    leader.wait(1s);
    leader.disk_catches_up();
  } else {
    leader.becomes_leader();
  }
  REQUIRE(leader.core().is_leader());
  const auto last = leader.last();
  peer_context context{leader.core(), leader.state(), leader.now()};
  applier_watch watch{context};
  context.emit(answer_queries{});
  watch.admit_requests();
  for (int i = 0; i < 70; ++i) {
    leader.disk_catches_up();
    if (size > 1)
      leader.hears_of_follower(2, leader.last());
    leader.core().set_applied(log_index{last}, std::nullopt);
    if (has_script && i == 0)
      leader.hears(raft_event::propose{single_entry(entry_kind::command, "script"), true});
    leader.wait(100ms);
    context.now = leader.now();
    if (progresses)
      watch.handle({});
    static_cast<void>(watch.tick(false, {}));
    if (watch.needs_no_op())
      leader.hears(raft_event::propose{single_entry(entry_kind::no_op)});
  }
  CHECK(leader.core().leadership()->log().last_accepted() == log_index{last + no_ops + (has_script ? 1 : 0)});
  CHECK(context.is_hang_hidden == (has_script || !options.term_start_no_op));
  const auto is_warning = [](const peer_action& each) { return std::holds_alternative<fact>(each); };
  CHECK(std::ranges::count_if(context.out.actions, is_warning) == (progresses ? 0 : 1));
}

} // namespace troupe::applier_watch_test
