/// \file
/// A whole node in one process: data directory, log, peer, links. Clients come on top of it (app/).
#pragma once

#include "actors/founding/founder.hpp"
#include "actors/identity_keeper.hpp"
#include "actors/link/acceptor.hpp"
#include "actors/node.hpp"
#include "actors/node_extension.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/log_storage.hpp"
#include "troupe/node.hpp"

#include <caf/actor_system_config.hpp>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

/// CAF as a node wants it: I/O on, workers that share one queue (they sleep when idle), no actor that hogs one.
struct node_system_config : caf::actor_system_config {
  node_system_config();
};

/// What a node is made of.
struct node_options {
  std::string cluster;
  peer_id self;
  /// Every founder's address, this node's included. Once members have changed: where to look first.
  std::map<peer_id, endpoint> peers;
  /// For a directory that has not joined yet.
  std::optional<join_ticket> ticket;
  /// Where peers' links are accepted; port 0 picks a free one. Without a host: at the configuration's address.
  endpoint listen;
  /// Allows addresses that other machines reach, though TLS is not required.
  bool insecure = false;
  tls_mode tls = tls_mode::off;
  tls::shared_credentials credentials; ///< See `load_credentials`.
  std::string data_directory;
  std::size_t segment_bytes = std::size_t{64} << 20;
  bool may_defer_snapshots = false; ///< Under heavy load, while the disk has ample space.
  peer_options peer;
  placements where = placements::beside_links();
  /// Gives the start id, and on first use the data directory's identity. The caller draws it anew for each start:
  /// nothing here draws random numbers.
  uuid fresh_uuid;
  std::uint64_t* unused_boot = nullptr; ///< For a start that may be retried: see `data_directory`.
  /// The highest feature level that the node supports: from 1 to `highest_feature_level`, with its version.
  versioned_level max_feature_level = 1;
  /// The node wants this level at once. If it founds its cluster in this start, it wants the highest that it supports.
  versioned_level wanted_feature_level = 1;
  /// An existing cluster stays at its level, or at the wanted one: this node supports no more.
  bool holds_level = false;
  bool keeps_elapsed_time = false; ///< See `log_clock::keep_elapsed_time`.
  bool is_embedded = false;        ///< The node is a program's own, and not the server.
  /// Receives the commands in place of a state machine. The peer may then stop before its node.
  caf::actor service;
  bool takes_batches = false; ///< `service` is a `batch_service_actor`, and otherwise a `service_actor`.
};

/// Reads the files, and checks that the other nodes would take them for this node's. Null if there are none and `tls`
/// is off. Throws `tls_error`.
[[nodiscard]] tls::shared_credentials load_credentials(const tls_files& files, tls_mode tls, const std::string& cluster,
                                                       peer_id self);

/// Logs the damage that the recovery of a log has met, and has repaired or skipped.
void log_damage(peer_id self, const recovery_report& report);

class running_node {
public:
  /// Opens the data directory, recovers, spawns all actors, listens, and begins; with a new disk, as soon as the
  /// cluster is founded. Throws `storage_error`, `io_error` or `listen_error`; then nothing is left running. `system`
  /// must have I/O (`node_system_config`), and like `files` must outlive this.
  running_node(caf::actor_system& system, file_system& files, node_options options,
               std::shared_ptr<state_machine> machine, node_end_handler on_end,
               std::shared_ptr<node_extension> extension = std::make_shared<node_extension>());
  ~running_node();

  running_node(const running_node&) = delete;
  running_node& operator=(const running_node&) = delete;

  [[nodiscard]] const peer_actor& peer() const { return troupe_.peer; }
  /// Describes the whole node and changes its members, with what its extension adds.
  [[nodiscard]] node_actor whole() const { return extension_->whole(troupe_.peer); }
  [[nodiscard]] const node_extension& extension() const { return *extension_; }
  /// Where peers' links are accepted.
  [[nodiscard]] const endpoint& bound() const { return bound_; }

  /// Returns a number that differs for each start of a node.
  [[nodiscard]] std::uint64_t start_id() const { return directory_->start_ids().front(); }
  /// Returns the identity of the data directory.
  [[nodiscard]] uuid disk() const { return directory_->uuid(); }

  /// Returns those of the start. Null if TLS is off.
  [[nodiscard]] const tls::shared_credentials& credentials() const { return credentials_; }
  /// Takes `credentials_reloaded` for all links.
  [[nodiscard]] const acceptor_actor& acceptor() const { return acceptor_; }

  /// From now on `watcher` hears why the cluster is not founded yet, if it is not.
  void tell_founding_to(const founding_watcher& watcher) const;

  /// Stops peer and links; idempotent. Writes that were not answered are as after a crash: lost or not.
  void stop();

  /// After `stop`: waits until all the node's actors have ended and its files are closed. Blocks while a disk hangs.
  void await_end();

private:
  void open(file_system& files, node_options options, std::shared_ptr<state_machine> machine,
            const node_end_handler& handler);
  [[nodiscard]] membership open_directory(file_system& files, node_options& options);
  void listen(const link_options& link, const std::map<peer_id, endpoint>& listed);
  void found(const link_identity& me, const std::map<peer_id, endpoint>& members, const node_end_handler& on_end,
             const std::string& obstacle);

  caf::actor_system& system_;
  tls::shared_credentials credentials_;
  std::shared_ptr<node_extension> extension_;
  std::shared_ptr<data_directory> directory_;
  peer_troupe troupe_;
  std::map<peer_id, dialer_actor> dialers_;
  acceptor_actor acceptor_;
  identity_actors identity_;
  founder_actor founder_; ///< Empty if the cluster was founded before this start.
  caf::actor guard_;
  endpoint bound_;
  std::vector<caf::actor> ending_; ///< Told to end by `stop`.
  bool is_stopped_ = false;
};

/// What `node_config::http` makes. It exists before the node recovers, and ends behind the node.
class node_observer {
public:
  virtual ~node_observer() = default;
  /// Any actors that it spawns must end with the node. `clients` is the listener for remote clients, or null.
  virtual void attach(caf::actor_system& system, const running_node& node, const caf::actor& clients) = 0;
  /// Any thread may call it, also after `stop`.
  virtual void renew(tls::shared_credentials credentials) = 0;
  /// The node has ended. Closes the port.
  virtual void stop() = 0;
};

} // namespace troupe
