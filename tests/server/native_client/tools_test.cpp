// The subcommands with several addresses in `--at`, and at any node.
#include "tests/server/process/freeze.hpp"
#include "tests/server/process/growing_cluster.hpp"

namespace troupe {

namespace {

program_end run_at(growing_cluster& nodes, const std::vector<peer_id>& ids, std::vector<std::string> command) {
  endpoint_list at;
  for (const auto id : ids)
    at.push_back(nodes.node(id.value()).client);
  command.insert(command.end(), {"--at", to_string(at)});
  return run_to_end(command);
}

std::string id_text(peer_id id) {
  return std::to_string(id.value());
}

constexpr peer_id never_started{6};

} // namespace

TEST_CASE("tools: each subcommand passes over an address where nobody listens, and none raises the feature level") {
  const scratch_directory scratch;
  const auto file = scratch / "backup.rdb";
  growing_cluster three{3, {"--max-feature-level", "1"}};
  const auto leader = three.await_leader();
  const auto follower = three.other_than(leader);
  three.set(leader, "k", "v");
  const std::vector at{never_started, follower};
  require_end(run_at(three, at, {"status", "--wait"}), 0, "node      " + id_text(follower));
  require_end(run_at(three, at, {"member", "list"}), 0, "voter, leader");
  require_end(run_at(three, at, {"backup", file}), 0, "backup of 1 key");
  require_end(run_at(three, at, {"restore", file, "--replace"}), 0, "restored 1 key");
  require_end(run_at(three, at, {"transfer", "--timeout", "60s"}), 0, "leads");
  three.await_leader(leader);
  require_end(run_at(three, at, {"upgrade", "finish"}), 1, "supports only feature level 1");
  require_end(run_at(three, at, {"member", "add", "4", to_string(three.node(4).peer)}), 0,
              "--join " + to_string(three.node(follower.value()).client) + ' ');
}

TEST_CASE("tools: if no node replies, the exit code is 4 and the error names each address") {
  const auto ports = testing::free_ports(2);
  const endpoint_list at{{"127.0.0.1", ports[0]}, {"127.0.0.1", ports[1]}};
  const auto both = to_string(at[0]) + ": Connection refused; " + to_string(at[1]) + ": Connection refused\n";
  for (std::vector<std::string> command :
       {std::vector<std::string>{"status"}, {"transfer"}, {"member", "remove", "1"}, {"upgrade", "finish"}}) {
    command.insert(command.end(), {"--at", to_string(at)});
    require_end(run_to_end(command), 4, both);
  }
  require_end(run_to_end({"backup", "-", "--at", to_string(at)}), 4, to_string(at) + ": Connection refused");
  require_end(run_to_end({"status", "--at", to_string(at) + ",7003"}), 2, "has \"7003\" in it, which is not HOST:PORT");
  require_end(run_to_end({"status", "--at", to_string(at) + ','}), 2, "is not HOST:PORT");
}

TEST_CASE("tools: a frozen node and one without a leader are passed over") {
  const scratch_directory scratch;
  growing_cluster three{3};
  const auto leader = three.await_leader();
  const auto frozen = three.other_than(leader);
  three.set(leader, "k", "v");
  freeze(*three.cluster.at(frozen).process);
  require_end(run_at(three, {frozen, leader}, {"status", "--timeout", "10s"}), 0, "role      leader");
  require_end(run_at(three, {frozen, leader}, {"backup", scratch / "backup.rdb", "--timeout", "10s"}), 0, "1 key");

  real_cluster unfounded{3};
  unfounded.start(peer_id{1});
  const auto leaderless = to_string(unfounded.cluster.at(peer_id{1}).client);
  const auto status_with = [&](peer_id next) {
    return run_to_end(
        {"status", "--timeout", "60s", "--at", leaderless + ',' + to_string(three.node(next.value()).client)});
  };
  require_end(status_with(leader), 0, "role      leader");
  require_end(status_with(never_started), 3, "node 1 knows no leader");
}

TEST_CASE("tools: member replace asks another node than the one that it replaces") {
  growing_cluster three{3};
  three.await_all(1);
  const auto leader = three.await_leader();
  const auto follower = three.other_than(leader);
  require_end(run_at(three, {follower}, {"member", "replace", id_text(follower)}), 1, "cannot replace itself");
  require_end(run_at(three, {follower, leader}, {"member", "replace", id_text(follower)}), 0, "is invited");
}

TEST_CASE("tools: a follower forwards a transfer to its leader") {
  growing_cluster three{3};
  const auto transfer = [&](peer_id at, const std::string& to) {
    three.await_all(at.value());
    std::vector<std::string> command{"transfer", "--timeout", "60s"};
    if (!to.empty())
      command.insert(command.end(), {"--to", to});
    return run_at(three, {at}, command);
  };
  const auto first = three.await_leader();
  const auto second = three.other_than(first);
  const auto third = three.other_than(first, second);
  require_end(transfer(second, id_text(first)), 1, "node " + id_text(first) + " leads already");
  require_end(transfer(second, "9"), 1, "node 9 is no voting member");
  require_end(transfer(second, id_text(second)), 0, "node " + id_text(second) + " leads");
  require_end(transfer(first, id_text(third)), 0, "node " + id_text(third) + " leads");
  const auto to_any = transfer(first, "");
  require_end(to_any, 0, "node " + id_text(three.await_leader(third)) + " leads");
}

} // namespace troupe
