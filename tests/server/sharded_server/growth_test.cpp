#include "tests/server/process/chance.hpp"
#include "tests/server/process/register_clients.hpp"
#include "tests/server/process/steady_client.hpp"
#include "tests/server/process/token_load.hpp"
#include "tests/server/sharded_server/sharded_nodes.hpp"

#include <numeric>
#include <set>

namespace troupe::sharded_tests {

namespace {

constexpr int filled_keys = 3000;

/// Nodes 1 and 2 survive. Every other node may be killed.
struct changing_cluster : sharded_nodes {
  changing_cluster() : sharded_nodes{3, {"--snapshot-log-entries", "2000", "--state-hash-entries", "200"}} {}

  void kill_and_start(std::uint64_t id) {
    node(id).process.reset();
    run(id, tickets.contains(id) ? with_ticket(id) : cluster.flags(node(id)));
    await_all(1);
  }

  /// Kills one of `victims` each time some more shards have arrived, until all have.
  void kill_during_moves(const std::vector<std::uint64_t>& victims) {
    const auto left = [&] { return shards(1).at("to_move").get<std::int64_t>(); };
    for (auto before = left(); before > 0; before = left()) {
      const auto next = std::max<std::int64_t>(0, before - 20 - static_cast<std::int64_t>(dice.below(20)));
      REQUIRE_MESSAGE(comes_true([&] { return left() <= next; }), shards(1).dump(), log_tails());
      kill_and_start(victims.at(dice.below(victims.size())));
      ++kills;
    }
  }

  /// Sends the rebalance as the tool does, and returns once node 1 has applied it.
  void begin_rebalance(words nodes = {}) {
    nodes.insert(nodes.begin(), {"TROUPE", "SHARD", "REBALANCE"});
    const auto reply = ask(1, nodes);
    REQUIRE_MESSAGE(reply.what != resp_reply::kind::error, reply.text);
    REQUIRE(comes_true([&] { return shards(1).at("configuration") >= std::stoull(reply.text); }));
  }

  /// Returns the members of each group that owns shards, as "[1,2,3] [2,3,1] ".
  std::string owners() {
    std::set<std::string> groups;
    const auto now = shards(1);
    for (const auto& each : now.at("groups"))
      if (each.at("shards") > 0)
        groups.insert(each.at("members").dump() + ' ');
    return std::accumulate(groups.begin(), groups.end(), std::string{});
  }

  seeded_dice dice;
  int kills = 0;
};

} // namespace

TEST_CASE("shards: a cluster grows from 3 to 6 nodes, replaces a disk and shrinks, under load and kill -9") {
  changing_cluster all;
  INFO(all.dice.words());
  all.fill(filled_keys);
  const std::vector nodes{all.node(1).client, all.node(2).client, all.node(3).client};
  register_clients registers{nodes, 6, 12, all.dice.seed};
  token_load tokens{nodes, 3, all.dice.seed};
  steady_client first{nodes[0], 500};
  steady_client second{nodes[1], 500};

  all.join(4, 1);
  all.join(5, 2);
  all.join(6, 1, {"add", "--learner"});
  all.begin_rebalance();
  all.kill_during_moves({3, 4, 5, 6});
  const std::string grown = "[1,2,3] [2,3,1] [3,1,2] [4,5,6] [5,4,6] [6,4,5] ";
  CHECK(all.owners() == grown);
  check_filled(all.node(6).client, filled_keys);

  // The new disk has its shards when the groups of the old one are empty.
  all.node(4).process.reset();
  all.node(4).data_directory += "-new";
  all.invite(4, 1, {"replace"});
  CHECK(comes_true([&] { return has(all.tool(1, {"status"}).out, "lacks a replaced disk"); }));
  all.run(4, all.with_ticket(4));
  REQUIRE(comes_true([&] {
    const auto groups = all.shards(1).at("groups");
    return groups.back().at("id") > 6;
  }));
  all.kill_and_start(4); // A second loss would stop the old groups. This waits until they are empty.
  all.await_moves(1);
  CHECK(all.owners() == grown);

  require_end(all.tool(2, {"member", "remove", "6"}), 0, "is removed");
  all.await_removed(6);
  all.begin_rebalance({"1", "2", "3"});
  all.kill_during_moves({3, 4, 5});
  for (const std::uint64_t id : {5, 4}) {
    require_end(all.tool(1, {"member", "remove", std::to_string(id)}), 0, "is removed");
    all.await_removed(id);
  }
  CHECK(all.owners() == "[1,2,3] [2,3,1] [3,1,2] ");

  CHECK_MESSAGE(first.stop().empty(), listed(first.stop()));
  CHECK_MESSAGE(second.stop().empty(), listed(second.stop()));
  CHECK(first.written() > 100);
  const auto wrong = registers.judge() + tokens.judge();
  CHECK_MESSAGE(wrong.empty(), wrong);
  say_figure(std::to_string(all.kills) + " kills; " + registers.tally() + "; " + tokens.tally());
  all.kill_all();
  all.start_all();
  check_filled(all.node(3).client, filled_keys);
}

} // namespace troupe::sharded_tests
