/// \file
/// Raft across hosts, with the interface of the course labs. docs/start/first-peer.md has an example.
///
///     Make       troupe::make(system, config, service)
///     Start      request `start`, and receive `start_reply` at once
///     ApplyMsg   the service receives `applied_command` and `installed_snapshot`
///     GetState   request `ask_state`, and receive `peer_state`
///     Snapshot   send `take_snapshot`
///     Kill       send `stop_peer`, or destroy the `durable_peer`
#pragma once

#include "troupe/actors.hpp"
#include "troupe/node.hpp"

#include <memory>

namespace troupe {

/// Owns a Raft peer with its log on disk and its links to the other hosts. `make` returns one.
class durable_peer {
public:
  /// Afterwards `other` may only be destroyed or assigned to.
  durable_peer(durable_peer&& other) noexcept;
  /// Stops the peer that this has owned, as the destructor does.
  durable_peer& operator=(durable_peer&& other) noexcept;
  /// Stops the peer, and blocks until its files and ports are closed. The service goes on.
  ~durable_peer();

  /// Takes `start`, `ask_state`, `take_snapshot` and `stop_peer`. It ignores `begin`, and the messages between peers.
  /// When monitors learn of its end, the directory and the port are free.
  [[nodiscard]] const peer_handle& handle() const;

  /// See `node::reload_certificates`.
  void reload_certificates();

private:
  struct inside;
  explicit durable_peer(std::unique_ptr<inside> made);
  friend durable_peer make(caf::actor_system& system, const node_config& config, service_actor service);

  std::unique_ptr<inside> inside_;
};

/// The course's Make(): recovers `config.data_directory`, listens, and takes part in Raft.
/// A new cluster first waits until all its members have met. Until then `start` answers `no_leader`.
///
/// `service` receives each committed command in order (the course's ApplyMsg). Indices rise, and skip only no-ops.
/// After a restart it receives the newest snapshot, and the later commands again.
/// `stop_peer` and the service's end stop the peer without `config.on_end`. An exception in the service is a failure.
///
/// It blocks, and throws as the constructor of `node` does. The members are fixed: a ticket is refused, and so is a
/// feature level above 1. `system` must outlive the result, and needs no middleman.
[[nodiscard]] durable_peer make(caf::actor_system& system, const node_config& config, service_actor service);

} // namespace troupe
