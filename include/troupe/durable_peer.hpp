/// \file
/// Raft across hosts, with the interface of the course labs. docs/start/first-peer.md has an example.
///
///     Make       troupe::make(system, config, service)
///     Start      request `start`, and receive `start_reply` at once
///     ApplyMsg   the service receives `applied_command` and `installed_snapshot`
///     GetState   request `ask_state`, and receive `peer_state`
///     Snapshot   send `take_snapshot`
///     Kill       send `stop_peer`, or destroy the `durable_peer`
///
/// `controls_of(handle())` adds linearizable reads and news of the leadership.
/// `starter_of(handle())` and a `batch_service_actor` move many commands with one message.
#pragma once

#include "troupe/actors.hpp"
#include "troupe/node.hpp"

#include <concepts>
#include <functional>
#include <memory>
#include <utility>

namespace troupe {

/// Owns a Raft peer with its log on disk and its links to the other hosts. `make` returns one.
/// Any thread may call its members. Those that wait must not be called by the service or another event-based actor.
class durable_peer {
public:
  /// Spawns the service of a peer. It may send that peer messages, but must not wait for their replies.
  using service_factory = std::function<service_actor(caf::actor_system&, peer_id, const peer_handle&)>;

  /// See `make`.
  durable_peer(caf::actor_system& system, const node_config& config, const service_factory& factory);
  template <spawns_batch_service Factory>
  durable_peer(caf::actor_system& system, const node_config& config, Factory factory)
      : durable_peer{with_batches(system, config, {}, std::move(factory))} {}
  /// Afterwards `other` may only be destroyed or assigned to.
  durable_peer(durable_peer&& other) noexcept;
  /// Stops the peer that this has owned, as the destructor does.
  durable_peer& operator=(durable_peer&& other) noexcept;
  /// Stops the peer, and blocks until its files and ports are closed.
  /// A service from a factory then gets an exit message. Any other service goes on.
  ~durable_peer();

  /// Takes `start`, `ask_state`, `take_snapshot` and `stop_peer`. It ignores `begin`, and the messages between peers.
  /// When monitors learn of its end, the directory and the port are free.
  [[nodiscard]] const peer_handle& handle() const;

  /// See `node::wait_for_leader`.
  [[nodiscard]] peer_id wait_for_leader(duration timeout) const;
  /// See `node::transfer`.
  [[nodiscard]] change_result transfer(peer_id to = nobody);
  /// See `node::change_members`. A new member starts with the result's ticket in `node_config::ticket`.
  [[nodiscard]] change_result change_members(const member_change& change);
  /// See `node::reload_certificates`.
  void reload_certificates();

private:
  struct inside;
  explicit durable_peer(std::unique_ptr<inside> made);
  friend durable_peer make(caf::actor_system& system, const node_config& config, service_actor service);
  template <class Service>
  requires takes_batches<Service>
  friend durable_peer make(caf::actor_system& system, const node_config& config, Service service);
  static durable_peer with_batches(caf::actor_system& system, const node_config& config,
                                   const batch_service_actor& service, const batch_service_factory& factory);

  std::unique_ptr<inside> inside_;
};

/// The course's Make(): recovers `config.data_directory`, listens, and takes part in Raft.
/// A new cluster first waits until all its members have met. Until then `start` answers `no_leader`.
///
/// `service` receives each committed command in order (the course's ApplyMsg). Indices rise, with gaps.
/// After a restart it receives the newest snapshot, and the later commands again.
/// `stop_peer` and the service's end stop the peer without `config.on_end`. `service_actor` lists the failures.
///
/// It blocks, and throws as the constructor of `node` does. It refuses read leases. The peer runs at feature level 1,
/// whatever `config.max_feature_level` allows. `system` must outlive the result, and needs no middleman.
[[nodiscard]] durable_peer make(caf::actor_system& system, const node_config& config, service_actor service);

/// The same for a `batch_service_actor`, or a handle that extends it.
template <class Service>
requires takes_batches<Service>
[[nodiscard]] durable_peer make(caf::actor_system& system, const node_config& config, Service service) {
  return durable_peer::with_batches(system, config, std::move(service), nullptr);
}

/// The same for a service that knows its peer from its start. `scripted_cluster` takes the same factory.
/// If this throws after the factory has run, that service gets an exit message.
template <class Factory>
requires spawns_batch_service<Factory> || std::convertible_to<Factory, durable_peer::service_factory>
[[nodiscard]] durable_peer make(caf::actor_system& system, const node_config& config, Factory factory) {
  return durable_peer{system, config, std::move(factory)};
}

} // namespace troupe
