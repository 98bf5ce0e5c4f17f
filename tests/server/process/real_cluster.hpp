/// \file
/// A cluster of real processes in a directory of its own.
#pragma once

#include "tests/server/process/highest_level.hpp"
#include "tests/server/process/program.hpp"
#include "tests/support/free_ports.hpp"

#include <csignal>

namespace troupe {

inline constexpr duration fault_patience = testing::longest_wait;

/// Returns flags for short election timeouts, and `more`. Only for tests that let the leader change at any time.
[[nodiscard]] inline std::vector<std::string> quick_elections(const std::vector<std::string>& more = {}) {
  std::vector<std::string> flags{"--heartbeat", "50ms", "--election-timeout", "250ms..500ms"};
  flags.insert(flags.end(), more.begin(), more.end());
  return flags;
}

/// Nodes to be started, killed and asked. They have ports of their own, and `testing::patient` flags.
struct real_cluster {
  explicit real_cluster(std::uint64_t peers = 3, std::vector<std::string> flags = {},
                        const std::string& program = troupe_program)
      : cluster{{peers, scratch.path(), testing::cluster_ports(peers), testing::patient(std::move(flags))}, program} {}

  void start_all() {
    auto wrong = cluster.start_all(fault_patience);
    REQUIRE_MESSAGE(!wrong, *wrong, log_tails());
  }

  void start(peer_id id) {
    auto wrong = cluster.start(id, fault_patience);
    REQUIRE_MESSAGE(!wrong, *wrong, log_tails());
  }

  /// kill -9 of all: every signal is sent before any end is waited for.
  void kill_all() {
    for (const auto& each : cluster.members())
      each.process->send_signal(SIGKILL);
    for (const auto& each : cluster.members())
      cluster.kill_hard(each.id);
  }

  /// Who leads, once somebody other than `deposed` does.
  peer_id await_leader(peer_id deposed = nobody) { return leader_status(deposed).id; }

  [[nodiscard]] node_status leader_status(peer_id deposed = nobody) {
    std::optional<node_status> found;
    REQUIRE_MESSAGE(comes_true(
                        [&] {
                          found = cluster.leader();
                          return found && found->id != deposed;
                        },
                        fault_patience),
                    log_tails());
    return *found;
  }

  /// Waits until all nodes of a new cluster are at their highest feature level, and returns the leader.
  peer_id await_level() {
    REQUIRE_MESSAGE(comes_true([&] { return has_highest_level(cluster); }, fault_patience), log_tails());
    return await_leader();
  }

  /// The status of a node that runs. It is asked again if it answers late.
  [[nodiscard]] node_status await_status(peer_id id) {
    std::optional<node_status> found;
    REQUIRE_MESSAGE(comes_true([&] { return (found = cluster.status_of(id)).has_value(); }, fault_patience),
                    log_tails());
    return *found;
  }

  /// Says one command on a connection of its own.
  resp_reply call(peer_id at, const std::vector<std::string>& words, duration patience = fault_patience) {
    auto client = resp_client::connect(cluster.at(at).client, std::chrono::seconds{5});
    return client.call(words, patience);
  }

  /// Writes until it is acknowledged: right after an election a command may be refused.
  void set(peer_id at, const std::string& key, const std::string& value) {
    resp_reply reply;
    REQUIRE_MESSAGE(comes_true([&] {
                      return (reply = call(at, {"SET", key, value})).is_ok();
                    }),
                    reply.text, log_tails());
  }

  /// Reads until there is an answer.
  std::string get(peer_id at, const std::string& key) {
    resp_reply reply;
    REQUIRE_MESSAGE(comes_true([&] {
                      reply = call(at, {"GET", key});
                      return reply.what == resp_reply::kind::bulk || reply.what == resp_reply::kind::null;
                    }),
                    reply.text, log_tails());
    return reply.text;
  }

  /// Returns all sections of INFO. A node that is late with them is asked again.
  std::string info(peer_id at) {
    resp_reply reply;
    REQUIRE_MESSAGE(comes_true([&] {
                      return (reply = call(at, {"INFO", "everything"})).what == resp_reply::kind::bulk;
                    }),
                    reply.text, log_tails());
    return reply.text;
  }

  program_end status(peer_id at, const std::string& output) {
    return run_to_end({"status", "--at", to_string(cluster.at(at).client), "--output", output, "--timeout", "60s"});
  }

  /// Another member than these.
  [[nodiscard]] peer_id other_than(peer_id one, peer_id two = nobody) {
    for (const auto& each : cluster.members())
      if (each.id != one && each.id != two)
        return each.id;
    return nobody;
  }

  [[nodiscard]] std::vector<endpoint> doors() {
    std::vector<endpoint> all;
    for (const auto& each : cluster.members())
      all.push_back(each.client);
    return all;
  }

  /// What each node said last.
  [[nodiscard]] std::string log_tails() {
    constexpr std::size_t enough = 4000;
    std::string all;
    for (const auto& each : cluster.members()) {
      auto text = contents(each.log);
      all += "\n--- the end of " + each.log + "\n"
          + (text.size() > enough ? text.substr(text.find('\n', text.size() - enough) + 1) : text);
    }
    return all;
  }

  scratch_directory scratch;
  demo_cluster cluster;
};

} // namespace troupe
