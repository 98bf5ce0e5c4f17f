/// \file
/// Durable peers in one process, with real disks and sockets.
#pragma once

#include "tests/library/embedding/trio.hpp"
#include "troupe/durable_peer.hpp"

#include <deque>
#include <optional>

namespace troupe::embedding::durable {

/// Adds `Count` durable peers to the system and the requests of `trio`.
template <std::size_t Count>
struct hosts : trio {
  std::vector<std::string> addresses = free_addresses(Count);
  std::vector<node_config> configs;
  std::deque<caf::scoped_actor> inboxes; ///< The services.
  caf::scoped_actor ends{system};        ///< Receives the words of each `on_end`.
  std::vector<std::optional<durable_peer>> owners{Count};

  hosts() {
    for (std::size_t i = 0; i < Count; ++i) {
      configs.push_back(config_of(i, addresses, disk));
      configs[i].on_end = [to = caf::actor{ends}](const node_end& end) { caf::anon_send(to, end.words); };
      inboxes.emplace_back(system);
    }
  }

  peer_handle open(std::size_t i, const service_actor& service = {}) {
    owners[i] = make(system, configs[i], service ? service : caf::actor_cast<service_actor>(inboxes[i]));
    return peers[configs[i].id] = owners[i]->handle();
  }

  /// Starts a peer with a service that does not block, and passes all on to its inbox.
  peer_handle open_passing(std::size_t i) {
    owners[i].reset();
    owners[i] = make(system, configs[i], [&](caf::actor_system& own, peer_id, const peer_handle&) {
      return own.spawn(pass_on, caf::actor{inboxes[i]});
    });
    return peers[peer_id{i + 1}] = owners[i]->handle();
  }

  barrier_reply barrier(const peer_handle& peer) {
    barrier_reply reply{refusal::stopped};
    test->request(controls_of(peer), patience, read_barrier{})
        .receive([&](const barrier_reply& m) { reply = m; }, [](const caf::error&) {});
    return reply;
  }

  /// Returns the index at which a leader has accepted the command.
  log_index submit_to_leader(const std::string& command) {
    start_reply reply;
    REQUIRE(eventually([&] { return (reply = start(peers.at(await_leader()), command)).is_leader; }));
    return reply.index;
  }

  /// Returns the next message of a service, as text.
  std::string next(std::size_t i) {
    std::string text = "nothing";
    inboxes[i]->receive([&](const applied_command& m) { text = at(m.index, m.command.view()); },
                        [&](const installed_snapshot& m) { text = "snapshot " + at(m.index, m.state.view()); },
                        caf::after(patience) >> [] {});
    return text;
  }

  static std::string at(log_index index, std::string_view content) {
    return std::to_string(index.value()) + ':' + std::string{content};
  }

  std::string reported_end(std::chrono::seconds timeout) {
    std::string words;
    ends->receive([&](const std::string& m) { words = m; }, caf::after(timeout) >> [] {});
    return words;
  }

  void check_refused(const char* cause) { CHECK_THROWS_WITH(open(0), doctest::Contains{cause}); }
};

} // namespace troupe::embedding::durable
