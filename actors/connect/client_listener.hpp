/// \file
/// The actor at `node_config::clients`. It owns the clients' sockets, and passes their messages to the port.
#pragma once

#include "actors/link/dialer.hpp"
#include "actors/port/port.hpp"

namespace troupe {

struct ask_client_counts {};

/// It ends with its port.
using client_listener_actor = client_outlet::extend<reacts_to<link_due>, reacts_to<credentials_reloaded>,
                                                    replies_to<ask_client_counts>::with<client_counts>>;

/// The sockets for a node's clients, until its listener takes them over.
class client_sockets {
public:
  /// Opens none if `access.listen` is empty. Throws `listen_error`.
  explicit client_sockets(const client_access& access);
  ~client_sockets();
  client_sockets(const client_sockets&) = delete;
  client_sockets& operator=(const client_sockets&) = delete;

  /// Returns the address with the port that was bound, or an empty string.
  [[nodiscard]] const std::string& bound() const { return bound_; }

  /// Returns null if there are no sockets.
  [[nodiscard]] client_listener_actor serve(caf::actor_system& system, const node_config& config,
                                            tls::shared_credentials credentials, const node_port_actor& port);

private:
  std::vector<int> sockets_;
  std::string bound_;
};

} // namespace troupe

TROUPE_LOCAL_MESSAGE(ask_client_counts)
TROUPE_LOCAL_MESSAGE(client_counts)
