/// \file
/// Runs a user's state machine or service on each peer of a group, through crashes and restarts.
#pragma once

#include "stage/scripted/clients.hpp"
#include "stage/scripted/comparison.hpp"
#include "stage/scripted/handles.hpp"
#include "stage/scripted/links.hpp"
#include "troupe/scripted_cluster.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

/// Throws `std::invalid_argument` unless a factory has made an actor that can run on virtual time.
void require_event_based(const caf::actor& made, const std::string& name);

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

  /// No peer runs yet. `options.seed` is the world's, and `place` counts its clusters.
  scripted_hosts(factory make, const scripted_options& options, std::shared_ptr<stage_runtime> runtime,
                 std::size_t place);

  /// Starts all founders.
  void found();
  /// Starts a peer that is down. If the factory throws, it stays down.
  /// Throws `std::logic_error` if it has no disk that may start.
  void start(peer_id id);
  /// Does nothing to a peer that is down.
  void crash(peer_id id);
  /// Ends all peers and clients for good. No factory is called any more.
  void close();
  [[nodiscard]] bool is_closed() const { return is_closed_; }

  /// The peer's later starts, and new peers, run this program.
  void set_program(peer_id id, factory make);
  /// Adds a peer with the next id, which has no disk yet.
  void add_spare();
  /// Crashes a peer, which cannot start again with its disk. `why` completes "peer N".
  void retire(peer_id id, const std::string& why);
  /// Starts a peer with an empty disk and a ticket.
  void join(peer_id id, const membership& members, std::string ticket);
  /// Each sync takes so much longer.
  void slow_disk(peer_id id, duration delay);
  void fill_disk(peer_id id, bool is_full);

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
  /// Returns null unless the peer exists, runs and has a service.
  [[nodiscard]] caf::actor service_of(peer_id id) const;
  /// Throws `std::logic_error` if the peer is down.
  [[nodiscard]] const host& running(peer_id id);
  /// Returns the error's text for a call at a peer that is down.
  [[nodiscard]] std::string why_down(peer_id id) const;
  [[nodiscard]] bool has_services() const { return !std::holds_alternative<scripted_cluster::machine_factory>(make_); }
  /// Returns the commands that were applied up to `last`.
  [[nodiscard]] std::vector<std::string> commands_up_to(log_index last) const;
  [[nodiscard]] const std::vector<effect>& effects() const { return effects_; }
  [[nodiscard]] script_recorder& recorder() { return recorder_; }
  [[nodiscard]] scripted_clients& clients() { return clients_; }
  [[nodiscard]] scripted_links& links() { return links_; }
  [[nodiscard]] const scripted_options& options() const { return options_; }
  [[nodiscard]] std::size_t place() const { return place_; }
  /// See `scripted_cluster::report`.
  [[nodiscard]] std::string report();

private:
  /// What outlasts a peer's lives.
  struct peer_record {
    directory_disk* disk = nullptr;
    factory make;
    std::string why_retired = {};
  };

  void add_peer(peer_id id);
  [[nodiscard]] peer_record& record_of(peer_id id) { return peers_[static_cast<std::size_t>(server_of(id))]; }
  void start_machine(peer_id id, host& made);
  void start_service(peer_id id, host& made);
  void end_service(peer_id id, const caf::error& reason);
  void end_removed(peer_id id);
  void apply(peer_id id, state_machine& machine, const command& what, answer_list& answers);
  void note_applied(peer_id id, log_index index, term_number term, std::string_view content);

  factory make_; ///< For new peers.
  scripted_options options_;
  script_recorder recorder_{*this, !options_.diagram_file.empty()};
  scripted_clients clients_;
  scripted_links links_{*this, [this](peer_id id) { end_removed(id); }};
  std::vector<peer_record> peers_;
  std::map<peer_id, host> hosts_; ///< Of the running peers.
  std::deque<scripted_handle> handles_;
  std::uint64_t starts_ = 0;
  std::map<log_index, std::string> commands_;
  replica_comparison comparison_;
  std::array<std::uint64_t, std::variant_size_v<peer_message>> sent_{};
  std::vector<effect> effects_;
  bool is_closed_ = false;
};

} // namespace troupe
