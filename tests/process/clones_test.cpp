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
  for (const std::uint64_t id : {1, 2})
    all.node(id).process.reset();
  const auto move = "event=move_believed peer=2 from=\"" + to_string(all.node(2).peer) + "\" to=\""
      + to_string(all.node(5).peer) + '"';
  REQUIRE_MESSAGE(comes_true([&] { return all.has_logged(3, move); }), all.log_tails());
  REQUIRE(comes_true([&] { return all.has_logged(3, "event=link_up peer=2 boot=2"); }));
  require_end(run_to_end(all.cluster.flags(all.node(2))), 5, "run troupe recover on the real ones");
  for (const std::uint64_t id : {3, 4, 5})
    all.node(id).process.reset();

  real_cluster next{3};
  std::vector<std::string> recover{"recover", all.node(1).data_directory, all.node(2).data_directory};
  for (const auto& each : next.cluster.members())
    recover.insert(recover.end(), {"--to", each.data_directory});
  require_end(run_to_end(recover), 0);
  next.start_all();
  CHECK(next.get(peer_id{3}, "who") == "real");
  CHECK(next.get(peer_id{3}, "last") == "write");
}

} // namespace troupe::clones_test
