/// \file
/// Runs a user's state machine or service on each peer of a group, through crashes and restarts.
#pragma once

#include "actors/port/port.hpp"
#include "stage/scripted/recorder.hpp"
#include "troupe/scripted_cluster.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

class scripted_hosts : public scripted_group<packet_network> {
public:
  using factory = std::variant<scripted_cluster::machine_factory, scripted_cluster::service_factory>;

  /// What runs beside a peer, for one life.
  struct host {
    std::shared_ptr<state_machine> machine;
    service_actor service;
    node_port_actor port;
    caf::actor client; ///< The sender of requests, which a replicated actor may monitor.
    versioned_level level = 1;
  };

  /// No peer runs yet.
  scripted_hosts(factory make, const scripted_options& options);
  ~scripted_hosts();

  /// Starts a peer that is down. If the factory throws, it stays down.
  void start(peer_id id);
  /// Does nothing to a peer that is down.
  void crash(peer_id id);

  /// Returns a peer's number in the group. Throws `std::invalid_argument` if there is no such peer.
  [[nodiscard]] int server_of(peer_id id) const;
  [[nodiscard]] stage_node& node_of(peer_id id) { return node(server_of(id)); }
  /// Throws `std::logic_error` if the peer is down.
  [[nodiscard]] const host& running(peer_id id);
  [[nodiscard]] bool has_services() const { return std::holds_alternative<scripted_cluster::service_factory>(make_); }
  /// Returns the commands that were applied up to `last`.
  [[nodiscard]] std::vector<std::string> commands_up_to(log_index last) const;
  [[nodiscard]] const std::vector<effect>& effects() const { return effects_; }
  [[nodiscard]] script_recorder& recorder() { return recorder_; }

private:
  void start_machine(peer_id id, host& made);
  void start_service(peer_id id, host& made);
  void end_service(peer_id id, const caf::error& reason);
  void report_levels();
  void observe(peer_id id, const state_machine& machine, const command& what);
  void note_applied(peer_id id, log_index index, term_number term, std::string_view content);

  factory make_;
  duration client_deadline_;
  script_recorder recorder_{*this};
  std::map<peer_id, host> hosts_; ///< Of the running peers.
  std::uint64_t starts_ = 0;
  std::map<log_index, std::string> commands_;
  std::map<log_index, std::optional<std::uint64_t>> hashes_; ///< Of the first state behind each command.
  std::vector<effect> effects_;
};

} // namespace troupe
