// The feature levels of shards, as the logs of real nodes hold them.
#include "tests/server/sharded_server/sharded_nodes.hpp"
#include "tests/server/sharded_server/stored_level.hpp"

namespace troupe::sharded_tests {

namespace {

/// Kills all nodes, and returns the level that `group` has stored for the shard of `key`.
feature_level level_after_kill(sharded_nodes& all, group_id group) {
  all.kill_all();
  const words directories{all.node(1).data_directory, all.node(2).data_directory, all.node(3).data_directory};
  return stored_level(directories, group, shard_of(slot_of("key"))).value_or(0);
}

void start_with_all_levels_allowed(sharded_nodes& all) {
  for (const auto& each : all.cluster.members()) {
    auto flags = all.cluster.flags(each);
    *(std::ranges::find(flags, "--max-feature-level") + 1) = std::to_string(highest_feature_level);
    all.run(each.id.value(), flags);
  }
  all.await_all(1);
}

void check_upgrade_from(feature_level old) {
  sharded_nodes all{3, {"--max-feature-level", std::to_string(old)}};
  const auto move_to = [&](const char* group) {
    require_end(all.tool(1, {"shard", "move", std::to_string(shard_of(slot_of("key"))), group}), 0, "done");
  };
  require_end(all.tool(2, {"upgrade", "finish"}), 0, "the cluster is at feature level " + std::to_string(old));
  all.kill_all();
  start_with_all_levels_allowed(all);
  move_to("1");
  all.set(peer_id{2}, "key", "old");
  CHECK(level_after_kill(all, group_id{1}) == old);

  start_with_all_levels_allowed(all);
  REQUIRE(comes_true([&] { return has(all.tool(2, {"upgrade", "finish"}).out, "done: "); }));
  all.set(peer_id{2}, "key", "new");
  move_to("2");
  CHECK(all.get(peer_id{1}, "key") == "new");
  CHECK(level_after_kill(all, group_id{2}) == highest_feature_level);
}

} // namespace

TEST_CASE("shards: a shard leaves level 2 only behind upgrade finish, and keeps its level when it moves") {
  check_upgrade_from(2);
}

TEST_CASE("shards: a shard leaves level 3 only behind upgrade finish, and keeps its level when it moves") {
  check_upgrade_from(3);
}

TEST_CASE("shards: a shard leaves level 4 only behind upgrade finish, and keeps its level when it moves") {
  check_upgrade_from(4);
}

TEST_CASE("shards: a shard leaves level 5 only behind upgrade finish, and keeps its level when it moves") {
  check_upgrade_from(5);
}

} // namespace troupe::sharded_tests
