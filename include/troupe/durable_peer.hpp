/// \file
/// Raft across hosts, with the interface of the course labs. docs/start/first-peer.md has an example.
///
///     Make       auto raft = troupe::make(system, config, service)
///     Start      raft.start(command)
///     ApplyMsg   the service receives `applied_command` and `installed_snapshot`
///     GetState   raft.state()
///     Snapshot   raft.snapshot(index, state)
///     Kill       destroy `raft`
///
/// Event-based actors send the same calls as messages to `raft.handle()`. docs/reference/durable-peer.md has the rules.
#pragma once

#include "troupe/actors.hpp"
#include "troupe/node.hpp"
#include "troupe/node_system.hpp"

#include <concepts>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace troupe {

/// Owns a Raft peer with its log on disk and its links to the other hosts. `make` returns one.
/// Any thread may call its members. An event-based actor must not call those that wait.
/// An actor may own it, even its service: `make` and the destructor block, but need no free worker of CAF.
/// A service that blocks may call `start` and `state`, because they never wait for the service.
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

  /// The course's Start(). It waits only for the peer's reply, and not for the commit.
  /// A peer that has ended refuses the command as `stopped`.
  [[nodiscard]] start_reply start(std::string command);
  /// The course's GetState(). It waits for the peer's reply. A peer that has ended has the role "stopped".
  [[nodiscard]] peer_state state() const;
  /// The course's Snapshot(): `state` includes every command up to `index`. It does not wait. See `take_snapshot`.
  void snapshot(log_index index, std::string state);

  /// Takes `start`, `ask_state`, `take_snapshot` and `stop_peer`. It ignores `begin`, and the messages between peers.
  /// When monitors learn of its end, the directory and the port are free.
  [[nodiscard]] const peer_handle& handle() const;
  /// Takes `read_barrier` for linearizable reads, and `subscribe_to_leadership`.
  [[nodiscard]] peer_controls controls() const { return controls_of(handle()); }
  /// Takes `start_all`, which starts many commands with one request.
  [[nodiscard]] batch_starter starter() const { return starter_of(handle()); }

  /// See `node::watch_leadership`. `then` must call no member that waits. An actor subscribes at `controls` instead.
  void watch_leadership(std::function<void(const leadership_change&)> then);
  /// See `node::wait_for_leader`.
  [[nodiscard]] peer_id wait_for_leader(duration timeout) const;
  /// See `node::transfer`.
  [[nodiscard]] change_result transfer(peer_id to = nobody);
  /// See `node::change_members`. A new member starts with the result's ticket in `node_config::ticket`.
  [[nodiscard]] change_result change_members(const member_change& change);
  /// See `node::reload_certificates`.
  void reload_certificates();

  /// Writes the service's newest snapshot, if any, and the committed entries behind it to the new file `path`.
  /// That includes each command that any service has received before this call. Returns the last entry's index once
  /// the file is durable. It never waits for the service. Meanwhile the peer serves on, and an offered snapshot waits.
  /// Throws `std::runtime_error` without a majority, if the peer lags or stops, or if `path` exists or cannot be
  /// written.
  log_index backup(const std::string& path);

  /// Writes the data directories of a new cluster from a durable peer's backup, and returns the backup's index.
  /// Call it once for all members. Each directory must be empty or missing. They are durable when this returns.
  /// Each service then receives the snapshot and the later commands, with their old indices.
  /// Throws `std::invalid_argument` for bad members, and `std::runtime_error` for an unusable file or directory.
  static log_index restore(const std::string& path, const std::map<peer_id, std::string>& directories,
                           const std::string& cluster = "troupe");

private:
  struct inside;
  template <class Service>
  friend durable_peer make(group_host& host, group_id id, Service&& service);
  /// Without `service`, these two call `factory`.
  static durable_peer on_host(group_host& host, group_id id, const service_actor& service,
                              const service_factory& factory);
  static durable_peer on_host(group_host& host, group_id id, const batch_service_actor& service,
                              const batch_service_factory& factory);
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

/// The same for a service that blocks. It must receive both messages of `service_actor`.
[[nodiscard]] durable_peer make(caf::actor_system& system, const node_config& config, const caf::scoped_actor& service);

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
