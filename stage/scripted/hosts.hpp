/// \file
/// Runs a user's state machine or service on each peer of a group, through crashes and restarts.
#pragma once

#include "stage/scripted/clients.hpp"
#include "stage/scripted/comparison.hpp"
#include "stage/scripted/handles.hpp"
#include "troupe/scripted_cluster.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

class scripted_hosts : public scripted_group<packet_network> {
public:
  using factory =
      std::variant<scripted_cluster::machine_factory, scripted_cluster::service_factory, batch_service_factory>;

  /// What runs beside a peer, for one life.
  struct host {
    std::shared_ptr<state_machine> machine;
    caf::actor service;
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

  /// See `scripted_clients`.
  [[nodiscard]] std::shared_ptr<const scripted_call> call_port(peer_id at, operation what, std::string content);
  [[nodiscard]] std::shared_ptr<const scripted_call> call_service(peer_id at, caf::message request);

  [[nodiscard]] client_id add_handle(duration timeout);
  /// Throws `std::logic_error` for a client that is unknown, closed or crashed.
  [[nodiscard]] scripted_handle& handle_of(client_id client);

  /// The quality of all ways, those of clients included.
  [[nodiscard]] const way_quality& quality() const { return clients_.quality; }
  void set_quality(const way_quality& next) { network_.set_quality(clients_.quality = next); }
  /// `kind` is an index of `peer_message`.
  [[nodiscard]] std::uint64_t count_sent(std::size_t kind) const { return sent_.at(kind); }

  /// Returns a peer's number in the group. Throws `std::invalid_argument` if there is no such peer.
  [[nodiscard]] int server_of(peer_id id) const;
  [[nodiscard]] stage_node& node_of(peer_id id) { return node(server_of(id)); }
  /// Throws `std::logic_error` if the peer is down.
  [[nodiscard]] const host& running(peer_id id);
  [[nodiscard]] bool has_services() const { return !std::holds_alternative<scripted_cluster::machine_factory>(make_); }
  /// Returns the commands that were applied up to `last`.
  [[nodiscard]] std::vector<std::string> commands_up_to(log_index last) const;
  [[nodiscard]] const std::vector<effect>& effects() const { return effects_; }
  [[nodiscard]] script_recorder& recorder() { return recorder_; }

private:
  void start_machine(peer_id id, host& made);
  void start_service(peer_id id, host& made);
  void end_service(peer_id id, const caf::error& reason);
  void report_levels();
  [[nodiscard]] caf::actor service_of(peer_id id) const;
  void apply(peer_id id, state_machine& machine, const command& what, answer_list& answers);
  void note_applied(peer_id id, log_index index, term_number term, std::string_view content);

  factory make_;
  peer_options options_;
  script_recorder recorder_{*this};
  scripted_clients clients_;
  std::map<peer_id, host> hosts_; ///< Of the running peers.
  std::deque<scripted_handle> handles_;
  std::uint64_t starts_ = 0;
  std::map<log_index, std::string> commands_;
  replica_comparison comparison_;
  std::array<std::uint64_t, std::variant_size_v<peer_message>> sent_{};
  std::vector<effect> effects_;
};

} // namespace troupe
