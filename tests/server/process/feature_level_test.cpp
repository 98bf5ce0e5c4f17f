// The feature level of real nodes: a new cluster's, and `troupe upgrade finish`.
#include "tests/server/process/real_cluster.hpp"

namespace troupe {

namespace {

bool has_level(real_cluster& nodes, peer_id id, feature_level level) {
  const auto field = "raft_feature_level:" + std::to_string(level) + "\r\n";
  return nodes.call(id, {"INFO", "raft"}).text.find(field) != std::string::npos;
}

} // namespace

TEST_CASE("A new cluster reaches the highest feature level by itself") {
  real_cluster three{3, {}};
  three.start_all();
  for (const auto& each : three.cluster.members())
    CHECK(comes_true([&] { return has_level(three, each.id, highest_feature_level); }));
  const auto finished = run_to_end({"upgrade", "finish", "--at", to_string(three.cluster.at(peer_id{2}).client)});
  CHECK(finished.out == "done: the cluster is at feature level " + std::to_string(highest_feature_level) + "\n");
}

TEST_CASE("--max-feature-level keeps a cluster at level 1, and upgrade finish names the reason") {
  real_cluster three{3, {"--max-feature-level", "1"}};
  three.start_all();
  three.set(three.await_leader(), "key", "value");
  const auto refused = run_to_end({"upgrade", "finish", "--at", to_string(three.cluster.at(peer_id{2}).client)});
  CHECK_MESSAGE(refused.err.find("supports only feature level 1") != std::string::npos, refused.err);
  CHECK(has_level(three, peer_id{2}, 1));
}

TEST_CASE("upgrade finish does not claim that the feature level may rise if nothing listens") {
  real_cluster unstarted{1, {}};
  const auto refused = run_to_end({"upgrade", "finish", "--at", to_string(unstarted.cluster.at(peer_id{1}).client)});
  CHECK_MESSAGE(refused.err.ends_with("Connection refused\n"), refused.err);
}

} // namespace troupe
