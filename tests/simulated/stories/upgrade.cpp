// Clusters raise the feature level. The simulator's checker watches every applied command (I19).
#include "stage/cluster/register_workload.hpp"
#include "stage/simulation.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

namespace troupe::upgrade_stories {

namespace {

using std::chrono::seconds;

/// Three nodes under load, which take snapshots often and keep little of their logs.
class upgraded_cluster {
public:
  explicit upgraded_cluster(std::uint64_t seed) : world_{seed, options(), make_register_workload(5, 30, 16)} {
    world_.start_all();
    run_for(seconds{3});
  }

  void run_for(duration span) { world_.runtime().run_for(span); }
  void strike(const std::string& line) { world_.strike(parse_fault("at 0s " + line).value()); }
  void heal() {
    world_.faults().end([](const fault&) { return true; });
  }
  peer_state state(std::uint64_t id) { return world_.state(peer_id{id}).value(); }
  [[nodiscard]] bool has_seen(sometimes mark) const { return world_.marks().of(mark) > 0; }

  level_outcome request_at(std::uint64_t id) {
    const auto reply = world_.levels().request(peer_id{id});
    REQUIRE(world_.runtime().run_until(world_.runtime().now() + seconds{6}, [&] { return reply->has_value(); }));
    return **reply;
  }

  void expect_everywhere(feature_level level) {
    run_for(seconds{5});
    for (const std::uint64_t id : {1, 2, 3}) {
      CHECK(state(id).level == level);
      CHECK(state(id).promised_level == level);
    }
  }

private:
  static world_options options() {
    world_options all;
    all.knobs = plain_knobs(3);
    all.knobs.peers.snapshots.log_entries = 30;
    all.knobs.peers.snapshots.trailing_entries = 0;
    all.knobs.peers.snapshots.ratio_percent = 0;
    return all;
  }

  stage_world world_;
};

} // namespace

TEST_CASE("I19: the level rises on request, and survives snapshots and a crash of all nodes") {
  over_seeds(10, [](std::uint64_t seed) {
    upgraded_cluster three{seed};
    three.expect_everywhere(1);
    CHECK(three.request_at(1 + seed % 3).is_in_force);
    const auto raised = three.state(1 + seed % 3).applied;
    three.expect_everywhere(highest_feature_level);
    CHECK(three.state(1).log_start > raised);
    for (const auto* id : {"1", "2", "3"})
      three.strike(std::string{"crash "} + id + " for 100ms");
    three.expect_everywhere(highest_feature_level);
  });
}

TEST_CASE("I19: a member that is older or away prevents the level, and the way back stays open") {
  over_seeds(10, [](std::uint64_t seed) {
    upgraded_cluster three{seed};
    for (const auto* obstacle : {"downgrade 3 for good", "crash 3 for good", "isolate 3 for good"}) {
      three.strike(obstacle);
      three.run_for(seconds{1});
      CHECK(three.request_at(1).prevented_by == peer_id{3});
      three.heal();
      three.expect_everywhere(1);
    }
    CHECK(three.request_at(1).is_in_force);
  });
}

TEST_CASE("I19: the entry waits for a member whose disk hangs, and follows without another request") {
  over_seeds(10, [](std::uint64_t seed) {
    upgraded_cluster three{seed};
    three.strike("stall 3 for good");
    CHECK(three.request_at(1).why_not.starts_with("node 3 has not promised"));
    CHECK(three.state(2).promised_level == highest_feature_level);
    CHECK(three.state(2).level == 1);
    three.strike("crash 1 for 100ms");
    three.heal();
    three.expect_everywhere(highest_feature_level);
  });
}

TEST_CASE("I19: a new disk joins only once it supports the level, and gets that from a snapshot") {
  over_seeds(10, [](std::uint64_t seed) {
    upgraded_cluster three{seed};
    REQUIRE(three.request_at(1).is_in_force);
    three.strike("downgrade 3 for good");
    three.strike("replace 3");
    three.run_for(seconds{15});
    CHECK(three.state(1).members.back().role == member_role::invited);
    three.heal();
    three.expect_everywhere(highest_feature_level);
    CHECK(three.has_seen(sometimes::snapshot_installed));
  });
}

TEST_CASE("I19: clusters raise the level among all other faults") {
  simulation_options options;
  options.lasts = seconds{20};
  options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds("network,processes,disks,members,levels"));
  over_seeds(20, [&](std::uint64_t seed) {
    const auto result = play(seed, plan_run(seed, options), [](const stage_knobs& knobs) {
      return make_register_workload(5, knobs.read_percent, knobs.value_bytes);
    });
    CHECK_MESSAGE(!result.violation, result.violation.value_or(""));
  });
}

TEST_CASE("I19: the checker finds a missing promise, and a level that goes back") {
  const membership members{0, 1, {{peer_id{1}, {.disk = uuid{{1}}}}, {peer_id{2}, {.disk = uuid{{2}}}}}};
  const auto fails = [&](std::uint8_t promises, const std::vector<std::pair<std::uint64_t, feature_level>>& applied) {
    verdict judge;
    level_checker checker{judge};
    for (std::uint8_t disk = 1; disk <= promises; ++disk)
      checker.promised(uuid{{disk}}, 2);
    for (const auto& [index, level] : applied)
      checker.applies(peer_id{1}, log_index{index}, level, members);
    return judge.failed();
  };
  CHECK_FALSE(fails(2, {{1, 1}, {3, 2}, {1, 1}, {3, 2}}));
  CHECK(fails(1, {{1, 1}, {3, 2}}));
  CHECK(fails(2, {{3, 2}, {4, 1}}));
  CHECK(fails(2, {{3, 1}, {3, 2}}));
}

} // namespace troupe::upgrade_stories
