/// \file
/// Real processes that join a cluster with tickets, as an operator starts them.
#pragma once

#include "tests/server/process/real_cluster.hpp"
#include "tests/support/free_ports.hpp"

namespace troupe {

inline void require_end(const program_end& run, int code, const std::string& words = {}) {
  REQUIRE_MESSAGE(run.end.words() == "exit code " + std::to_string(code), run.out, run.err);
  CHECK_MESSAGE((run.out + run.err).find(words) != std::string::npos, run.out, run.err);
}

/// The founders come first. Ids up to 6 have addresses and directories.
struct growing_cluster : real_cluster {
  using words = std::vector<std::string>;

  explicit growing_cluster(std::uint64_t founders, const words& flags = {}, const std::string& program = troupe_program)
      : growing_cluster{not_started{}, founders, flags, program} {
    start_all();
    await_level();
  }

  struct not_started {};
  growing_cluster(not_started, std::uint64_t founders, const words& flags = {},
                  const std::string& program = troupe_program)
      : real_cluster{founders, flags, program}, flags{testing::patient(flags)} {
    const auto ports = testing::free_ports(14);
    for (auto id = founders + 1; id <= 6; ++id) {
      auto& next = joiners[id];
      next.client = {"127.0.0.1", ports[2 * id]};
      next.peer = {"127.0.0.1", ports[2 * id + 1]};
      next.data_directory = scratch / ("node-" + std::to_string(id));
      next.log = next.data_directory + ".log";
    }
  }

  demo_cluster::member& node(std::uint64_t id) {
    return joiners.contains(id) ? joiners.at(id) : cluster.at(peer_id{id});
  }
  resp_reply ask(std::uint64_t id, const words& command) {
    return resp_client::connect(node(id).client, std::chrono::seconds{5}).call(command, fault_patience);
  }
  program_end tool(std::uint64_t at, words command) {
    command.insert(command.end(), {"--at", to_string(node(at).client)});
    return run_to_end(command);
  }
  void await_all(std::uint64_t at) { require_end(tool(at, {"status", "--wait", "--timeout", "60s"}), 0); }

  /// Restarts the only founder with the node `id` in its `--peers`, so that it lets the cluster grow.
  void name_in_peers(std::uint64_t id) {
    auto longer = cluster.flags(node(1));
    *(std::ranges::find(longer, "--peers") + 1) += ',' + std::to_string(id) + '=' + to_string(node(id).peer);
    run(1, longer);
  }

  /// `how` is `add` or `replace`.
  void invite(std::uint64_t id, std::uint64_t at, words how = {"add"}) {
    tickets[id] = scratch / ("ticket-" + std::to_string(++issued));
    how.insert(how.begin(), "member");
    how.insert(how.end(), {"--id", std::to_string(id), "--address", to_string(node(id).peer), "--ticket", tickets[id]});
    auto ended = tool(at, how);
    if (ended.err.find("--peers names only") != std::string::npos) {
      name_in_peers(id);
      ended = tool(at, how);
    }
    // A replacement is refused while the replica of a restarted node catches up.
    const auto is_final = [&] { return ended.err.find("has not caught up") == std::string::npos; };
    CHECK(comes_true([&] {
      if (!is_final())
        ended = tool(at, how);
      return is_final();
    }));
    require_end(ended, 0, "is invited");
  }

  words with_ticket(std::uint64_t id, const words& more = {}) {
    words all{
        "node", "--ticket", tickets.at(id), "--client", to_string(node(id).client), "--data", node(id).data_directory};
    all.insert(all.end(), flags.begin(), flags.end());
    all.insert(all.end(), more.begin(), more.end());
    return all;
  }

  void run(std::uint64_t id, const words& arguments) {
    std::string why;
    node(id).process.reset();
    node(id).process = child_process::start(troupe_program, arguments, node(id).log, {}, why);
    REQUIRE_MESSAGE(node(id).process, why);
    REQUIRE_MESSAGE(node(id).process->read_line(std::chrono::seconds{60}), contents(node(id).log));
  }

  void join(std::uint64_t id, std::uint64_t at, const words& how = {"add"}) {
    invite(id, at, how);
    run(id, with_ticket(id, {"--join", to_string(node(at).client)}));
    await_all(at);
  }

  void await_removed(std::uint64_t id) {
    const auto end = node(id).process->wait(std::chrono::seconds{30});
    REQUIRE_MESSAGE(end, contents(node(id).log));
    require_end({*end, {}, contents(node(id).log)}, 5, "was removed from its cluster");
  }

  /// Such as `1 voter, 2 learner`.
  std::string roles(std::uint64_t at) {
    std::string all;
    for (const auto& each : ask(at, {"TROUPE", "MEMBER", "LIST"}).elements)
      all += (all.empty() ? "" : ", ") + each.elements.at(0).text + ' ' + each.elements.at(1).text;
    return all;
  }

  words flags;
  std::map<std::uint64_t, demo_cluster::member> joiners;
  std::map<std::uint64_t, std::string> tickets;
  int issued = 0;
};

} // namespace troupe
