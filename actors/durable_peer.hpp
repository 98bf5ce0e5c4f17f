/// \file
/// What a `durable_peer` holds, on a node of its own or on a `group_host`.
#pragma once

#include "actors/running_node.hpp"
#include "persistence/file_system.hpp"
#include "troupe/durable_peer.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace troupe {

/// Sends its actor an exit message when it is destroyed, also by an exception.
struct owned_actor {
  caf::actor handle;
  caf::exit_reason reason;

  owned_actor(caf::actor owned, caf::exit_reason why) : handle{std::move(owned)}, reason{why} {}
  owned_actor(const owned_actor&) = delete;
  owned_actor& operator=(const owned_actor&) = delete;
  ~owned_actor() {
    if (handle)
      caf::anon_send_exit(handle, reason);
  }
};

/// Gives a peer its service, of either type.
struct service_source {
  std::function<caf::actor(caf::actor_system&, peer_id, const peer_handle&)> make;
  bool spawns = false; ///< The service ends with its peer.
  bool takes_batches = false;
};

/// Takes `factory`, or `service` if that factory is empty. The result refers to `factory`, which may have a state.
template <class Service, class Factory>
service_source source_of(Service service, const Factory& factory) {
  const auto make = [service = std::move(service), &factory](auto& system, peer_id id, const peer_handle& peer) {
    return caf::actor_cast<caf::actor>(factory ? factory(system, id, peer) : service);
  };
  return {make, static_cast<bool>(factory), takes_batches<Service>};
}

/// Throws `std::invalid_argument` if `config` has read leases.
void require_no_lease(const node_config& config);

struct durable_peer::inside {
  std::unique_ptr<file_system> files = real_file_system();
  node_config config;
  owned_actor spawned_service{nullptr, caf::exit_reason::user_shutdown};
  owned_actor front;
  peer_handle handle = caf::actor_cast<peer_handle>(front.handle);
  caf::actor service;                      ///< Until the peer is made.
  std::shared_ptr<node_observer> observer; ///< May be null.
  std::optional<running_node> running;     ///< Only `closer` uses it while that runs.
  peer_actor peer;
  acceptor_actor acceptor;
  caf::actor closer; ///< On a host, nothing is to be closed, and this is the peer.
  std::function<change_result(const member_change&)> change_on_host; ///< Empty unless the peer is on a host.

  /// Makes the handle and the service. The handle holds its messages until `attach`.
  inside(caf::actor_system& system, node_config given, const service_source& source);
  ~inside();

  void attach(const peer_actor& made, const caf::actor& its_closer);

  static std::unique_ptr<inside> start(caf::actor_system& system, const node_config& config,
                                       const service_source& source);
  /// group_host.cpp defines it, so that a program without groups links none of their code.
  static std::unique_ptr<inside> start(const group_host& host, group_id id, const service_source& source);
};

} // namespace troupe
