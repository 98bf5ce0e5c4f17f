// Nodes that refuse their clients: one that is removed, and one of several in --at.
#include "actors/link/socket.hpp"
#include "tests/server/process/disk_faults.hpp"
#include "tests/server/process/growing_cluster.hpp"

#include <poll.h>
#include <unistd.h>

#include <future>
#include <set>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Removes the last node while a client reads there. Every refusal must send that client to another node.
void remove_under_a_client(growing_cluster& all, std::uint64_t id) {
  auto errors = std::async(std::launch::async, [client = all.node(id).client] {
    std::set<std::string> seen;
    auto connection = resp_client::connect(client, 5s);
    for (resp_reply reply; !(reply = connection.call({"GET", "k"}, 30s)).is_lost(); std::this_thread::sleep_for(5ms))
      if (reply.is_error())
        seen.insert(reply.text);
    return seen;
  });
  const auto removal = all.tool(1, {"member", "remove", std::to_string(id)});
  const bool has_ended = all.node(id).process->wait(30s).has_value();
  if (!has_ended)
    all.node(id).process->send_signal(SIGKILL);
  require_end(removal, 0, "is removed");
  REQUIRE_MESSAGE(has_ended, contents(all.node(id).log));
  all.await_removed(id);
  for (const auto& each : errors.get())
    CHECK(each == "CLUSTERDOWN this node is stopping; nothing was done, try another node");
}

std::string all_addresses(real_cluster& all) {
  std::string list;
  for (const auto& each : all.doors())
    list += (list.empty() ? "" : ",") + to_string(each);
  return list;
}

} // namespace

TEST_CASE("A removed node ends though its disk hangs, and sends its clients elsewhere") {
  const scratch_directory controls;
  const disk_faults disks{controls.path()};
  growing_cluster all{3, {"--segment-size", "1MiB"}, disks.program()};
  require_end(all.tool(1, {"transfer", "--to", all.await_leader() == peer_id{1} ? "2" : "1"}), 0);
  disks.stall(peer_id{3});
  all.set(peer_id{1}, "k", "v");
  remove_under_a_client(all, 3);
}

TEST_CASE("A removed node with shards sends its clients elsewhere") {
  growing_cluster all{3, {"--segment-size", "1MiB", "--sharded"}};
  all.join(4, 1);
  all.set(peer_id{1}, "k", "v");
  remove_under_a_client(all, 4);
}

TEST_CASE("A transfer stays with its node during the hand-over, since the next one of --at may hang") {
  const scratch_directory controls;
  const disk_faults disks{controls.path()};
  growing_cluster all{3, {"--segment-size", "1MiB"}, disks.program()};
  const auto silent = listen_on({"127.0.0.1", 0}).value();
  const auto at = to_string(all.node(all.await_level().value()).client) + ",127.0.0.1:" + std::to_string(silent.port);
  for (const std::uint64_t id : {1, 2, 3})
    disks.slow_down(peer_id{id}, 100ms); // The election then lasts for several polls.
  require_end(run_to_end({"transfer", "--at", at, "--timeout", "60s"}), 0, "leads");
  pollfd callers{silent.sockets.front(), POLLIN, 0};
  CHECK(::poll(&callers, 1, 0) == 0);
  ::close(callers.fd);
}

TEST_CASE("Each verb moves on from a node of --at that refuses it") {
  growing_cluster all{3, {"--segment-size", "1MiB"}};
  all.set(peer_id{2}, "k", "v");
  const auto at = all_addresses(all);
  const auto check_verbs = [&](const std::string& backup) {
    const std::vector<growing_cluster::words> verbs{{"status", "--wait"},
                                                    {"member", "list"},
                                                    {"upgrade", "finish"},
                                                    {"backup", backup},
                                                    {"restore", backup, "--replace"}};
    for (auto verb : verbs) {
      verb.insert(verb.end(), {"--at", at, "--timeout", "20s"});
      const auto ended = run_to_end(verb);
      CHECK_MESSAGE(ended.end.code == 0, verb.front(), ": ", ended.err);
    }
  };
  const auto restart_first_with = [&](const std::string& flag, const std::string& value) {
    auto flags = all.cluster.flags(all.node(1));
    flags.insert(flags.end(), {flag, value});
    all.run(1, flags);
    all.await_all(2);
  };

  std::ofstream{all.scratch / "password"} << "its-own";
  std::filesystem::permissions(all.scratch / "password", std::filesystem::perms::owner_read);
  restart_first_with("--password-file", all.scratch / "password");
  check_verbs(all.scratch / "first.rdb");

  restart_first_with("--max-clients", "1");
  auto only_client = resp_client::connect(all.node(1).client, 5s);
  REQUIRE(only_client.call({"PING"}, fault_patience).text == "PONG");
  check_verbs(all.scratch / "second.rdb");
}
