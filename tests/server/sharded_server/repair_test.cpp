// `troupe shard repair`, with real nodes.
#include "tests/server/sharded_server/sharded_nodes.hpp"

#include <array>

namespace troupe::sharded_tests {

TEST_CASE("shards: a repair brings back the groups of two lost nodes, which are refused when they return") {
  constexpr int keys = 300;
  sharded_nodes all{5};
  REQUIRE(comes_true([&] { return has(all.tool(3, {"upgrade", "finish"}).out, "done: "); }));
  all.fill(keys);
  all.await_all(3);
  all.await_end(3, {"shard", "repair", "1", "--accept-loss"}, 1, "still has its majority");
  all.await_end(3, {"shard", "repair", "300", "--accept-loss"}, 1, "there is no group 300");

  const auto members = all.shards(3).at("groups").at(0).at("members").get<std::vector<std::uint64_t>>();
  const auto survivor = members.back();
  const std::array lost{members[0], members[1]};
  for (const auto id : lost)
    all.node(id).process.reset();
  REQUIRE(comes_true([&] { return has(all.tool(survivor, {"shard", "repair", "1"}).err, "add --accept-loss"); }));
  all.await_end(survivor, {"shard", "repair", "1", "--accept-loss"}, 0, "group 1 is repaired");
  check_filled(all.node(survivor).client, keys);

  const auto backup = all.scratch / "before.rdb";
  require_end(all.tool(survivor, {"backup", backup}), 0);
  auto client = all.client(survivor);
  for (const auto* key : {"key:0", "key:1"})
    CHECK(client({"SET", key, "new"}) == "OK");
  const auto shard = std::to_string(shard_of(slot_of("key:0")));
  require_end(all.tool(survivor, {"restore", backup, "--shards", shard, "--replace"}), 0, "restored");
  CHECK(client({"GET", "key:0"}) == "key:0");
  CHECK(client({"GET", "key:1"}) == "new");

  for (const auto id : lost) {
    const auto end = run_to_end(all.cluster.flags(all.node(id)));
    require_end(end, 5, "was removed from its cluster");
  }
  CHECK(client({"GET", "key:1"}) == "new");
}

} // namespace troupe::sharded_tests
