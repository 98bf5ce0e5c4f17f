// A drill boots clones of two nodes beside the real cluster, and moves them as the manual says for all nodes.
#include "tests/process/freeze.hpp"
#include "tests/process/growing_cluster.hpp"

#include <thread>

namespace troupe::clones_test {

namespace {

/// The clones of nodes 1 and 2 run in the places of nodes 4 and 5. They still dial the real node 3.
struct drilled_cluster : growing_cluster {
  explicit drilled_cluster(const words& more) : growing_cluster{3, more} {
    invite(6, 1); // From now on the log has the addresses.
    require_end(tool(1, {"member", "remove", "6"}), 0);
    for (const std::uint64_t id : {1, 2}) {
      REQUIRE(comes_true([&] { return has_logged(id, "event=members version=2"); }));
      freeze(*node(id).process);
      std::filesystem::copy(node(id).data_directory, node(id + 3).data_directory,
                            std::filesystem::copy_options::recursive);
      node(id).process->send_signal(SIGCONT);
    }
    set(peer_id{3}, "who", "real");
    const auto peers =
        "1=" + to_string(node(4).peer) + ",2=" + to_string(node(5).peer) + ",3=" + to_string(node(6).peer);
    for (const std::uint64_t id : {4, 5}) {
      words all{"node", "--id", std::to_string(id - 3), "--peers", peers, "--client", to_string(node(id).client)};
      all.insert(all.end(), {"--data", node(id).data_directory});
      all.insert(all.end(), flags.begin(), flags.end());
      run(id, all);
    }
    REQUIRE(comes_true([&] { return ask(4, {"SET", "who", "drill"}).is_ok(); }));
    for (const std::uint64_t id : {4, 5})
      REQUIRE(comes_true([&] {
        return tool(4, {"member", "move", std::to_string(id - 3), to_string(node(id).peer)}).end.code == 0;
      }));
  }

  bool has_logged(std::uint64_t id, const std::string& text) {
    return contents(node(id).log).find(text) != std::string::npos;
  }

  /// Ends the real nodes 1 and 2, and waits until node 3 has warned and taken the clone for node 2. Then ends the rest.
  /// Node 3 may end earlier by itself, because the clones' leader would overwrite entries that it has committed.
  void let_clones_take_over() {
    for (const std::uint64_t id : {1, 2})
      node(id).process.reset();
    const auto move =
        "event=move_believed peer=2 from=\"" + to_string(node(2).peer) + "\" to=\"" + to_string(node(5).peer) + '"';
    const auto has_linked_clone = [&] {
      if (node(3).process->ended()) {
        node(3).process.reset();
        start(peer_id{3});
      }
      return has_logged(3, "event=link_up peer=2 boot=2");
    };
    REQUIRE_MESSAGE(comes_true(has_linked_clone), log_tails());
    CHECK_MESSAGE(has_logged(3, move), log_tails());
    for (const std::uint64_t id : {3, 4, 5})
      node(id).process.reset();
  }

  /// Only node 3 knows of the clone. So the real node 2 is refused only while node 3 runs.
  void require_remedy() {
    start(peer_id{3});
    require_end(run_to_end(cluster.flags(node(2))), 5, "run troupe recover on the real ones");
    node(3).process.reset();
  }
};

} // namespace

TEST_CASE("clones that have moved do not take the place of a real node that restarts") {
  drilled_cluster all{{}};
  all.node(2).process.reset();
  all.set(peer_id{3}, "while", "down");
  std::this_thread::sleep_for(std::chrono::seconds{3}); // The clone calls meanwhile.
  all.start(peer_id{2});
  CHECK(all.get(peer_id{2}, "who") == "real");
  CHECK_FALSE(all.has_logged(3, "event=move_believed"));
}

TEST_CASE("a node without a leader warns that it follows clones, and the real node's remedy loses nothing") {
  drilled_cluster all{quick_elections()};
  all.set(peer_id{1}, "last", "write");
  all.let_clones_take_over();
  all.require_remedy();

  real_cluster next{3};
  std::vector<std::string> recover{"recover", all.node(1).data_directory, all.node(2).data_directory};
  for (const auto& each : next.cluster.members())
    recover.insert(recover.end(), {"--to", each.data_directory});
  require_end(run_to_end(recover), 0);
  next.start_all();
  CHECK(next.get(peer_id{3}, "who") == "real");
  CHECK(next.get(peer_id{3}, "last") == "write");
}

TEST_CASE("with shards, the remedy of a node whose place a clone has taken loses nothing either") {
  drilled_cluster all{quick_elections({"--sharded"})};
  all.set(peer_id{1}, "last", "write");
  all.let_clones_take_over();
  all.require_remedy();

  const std::string file = all.scratch / "recovered.rdb";
  require_end(run_to_end({"recover", "--to-backup", file, all.node(1).data_directory, all.node(2).data_directory}), 0);
  real_cluster next{1};
  next.start_all();
  next.await_level();
  require_end(run_to_end({"restore", file, "--at", to_string(next.doors().front())}), 0);
  CHECK(next.get(peer_id{1}, "who") == "real");
  CHECK(next.get(peer_id{1}, "last") == "write");
}

} // namespace troupe::clones_test
