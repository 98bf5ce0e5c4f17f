// A drill boots clones of two nodes beside the real cluster, and changes their members as the manual says.
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/growing_cluster.hpp"

#include <thread>

namespace troupe::clones_test {

namespace {

/// The clones of nodes 1 and 2 run in the places of nodes 4 and 5. They still dial the real node 3.
struct drilled_cluster : growing_cluster {
  explicit drilled_cluster(const words& more) : growing_cluster{3, more} {
    invite(6, 1); // From now on the log has the addresses.
    require_end(tool(1, {"member", "remove", "6"}), 0);
    for (const std::uint64_t id : {1, 2}) {
      REQUIRE(comes_true([&] { return has_logged(id, "event=members version=3"); }));
      freeze(*node(id).process);
      std::filesystem::copy(node(id).data_directory, node(id + 3).data_directory,
                            std::filesystem::copy_options::recursive);
      node(id).process->send_signal(SIGCONT);
    }
    set(peer_id{3}, "who", "real");
    const auto peers = clones() + ",3=" + to_string(node(6).peer);
    for (const std::uint64_t id : {4, 5}) {
      words all{"node", "--id", std::to_string(id - 3), "--peers", peers, "--client", to_string(node(id).client)};
      all.insert(all.end(), {"--data", node(id).data_directory});
      all.insert(all.end(), flags.begin(), flags.end());
      run(id, all);
    }
    REQUIRE(comes_true([&] { return ask(4, {"SET", "who", "drill"}).is_ok(); }));
  }

  /// Returns their entries in `--peers`.
  std::string clones() { return "1=" + to_string(node(4).peer) + ",2=" + to_string(node(5).peer); }

  void move_clones() {
    for (const std::uint64_t id : {4, 5})
      REQUIRE(comes_true([&] {
        return tool(4, {"member", "move", std::to_string(id - 3), to_string(node(id).peer)}).end.code == 0;
      }));
  }

  bool has_logged(std::uint64_t id, const std::string& text) {
    return contents(node(id).log).find(text) != std::string::npos;
  }

  /// The real nodes 1 and 2 are down for a while. Node 3 restarts meanwhile, and only the drill calls it.
  void cut_power(const std::string& caller) {
    for (const std::uint64_t id : {1, 2, 3})
      node(id).process.reset();
    const auto old_lines = contents(node(3).log).size();
    start(peer_id{3});
    const auto is_ignored = [&] {
      return contents(node(3).log).find("event=start_ignored peer=" + caller, old_lines) != std::string::npos;
    };
    REQUIRE_MESSAGE(comes_true(is_ignored), log_tails());
    CHECK_FALSE(has_logged(3, "event=members version=4"));
    start(peer_id{1}); // Its quorum needs node 3.
    CHECK(get(peer_id{3}, "who") == "real");
    set(peer_id{3}, "after", "the cut");
  }

  /// Ends the real nodes 1 and 2, and restarts node 3 with the clones in `--peers` until it has linked. Then ends all.
  /// Node 3 may end earlier by itself, because the clones' leader would overwrite entries that it has committed.
  void let_clones_take_over() {
    for (const std::uint64_t id : {1, 2, 3})
      node(id).process.reset();
    auto mistaken = cluster.flags(node(3));
    *(std::ranges::find(mistaken, "--peers") + 1) = clones() + ",3=" + to_string(node(3).peer);
    const auto has_linked_clone = [&] {
      if (std::string why; !node(3).process || node(3).process->ended())
        node(3).process = child_process::start(troupe_program, mistaken, node(3).log, {}, why);
      return has_logged(3, "event=link_up peer=2 boot=2");
    };
    REQUIRE_MESSAGE(comes_true(has_linked_clone), log_tails());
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
  all.move_clones();
  all.node(2).process.reset();
  all.set(peer_id{3}, "while", "down");
  std::this_thread::sleep_for(std::chrono::seconds{3}); // The clone calls meanwhile.
  all.start(peer_id{2});
  CHECK(all.get(peer_id{2}, "who") == "real");
}

TEST_CASE("a node that has lost its cluster ignores clones that have moved, and keeps its writes") {
  drilled_cluster all{quick_elections()};
  all.move_clones();
  all.cut_power("2");
}

TEST_CASE("no real node follows a member that clones have added") {
  drilled_cluster all{quick_elections()};
  all.invite(6, 4);
  all.run(6, all.with_ticket(6)); // It calls the real nodes, which its ticket names.
  for (const std::uint64_t id : {1, 2, 3}) {
    REQUIRE_MESSAGE(comes_true([&] { return all.has_logged(id, "event=start_ignored peer=6"); }), all.log_tails());
    CHECK_FALSE(all.has_logged(id, "event=members version=4"));
  }
  all.cut_power("6");
}

TEST_CASE("if a node was given the addresses of clones, the real node's remedy loses nothing") {
  drilled_cluster all{quick_elections()};
  all.move_clones();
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
  all.move_clones();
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
