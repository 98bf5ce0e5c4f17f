/// \file
/// The inbound half of a node's links: the listener that other nodes dial, and how links start and stop.
#pragma once

#include "actors/link/dialer.hpp"

#include <expected>
#include <map>
#include <string>

namespace troupe {

/// An acceptor that is listening.
struct open_acceptor {
  acceptor_actor acceptor;
  endpoint bound; ///< As asked for, with the port that was bound.
};

/// Listens, and starts the dialers. `local` gets every inbound message, complete and decoded. Its sender is the node
/// that sent the hello on that connection. `local` also gets link events; those of an inbound link
/// come in order with its messages. `known` holds the uuids of earlier runs. Members are the nodes in `known` and those
/// with a dialer. Returns an error text if the address is taken, foreign, or exposed without TLS or `options.insecure`.
/// `listed` has the addresses in the node's settings. They also lead to members that joined while the node was down.
[[nodiscard]] std::expected<open_acceptor, std::string>
spawn_acceptor(caf::actor_system& system, const link_options& options, const std::map<peer_id, acquaintance>& known,
               const std::map<peer_id, dialer_actor>& dialers, const link_receiver& local,
               const link_listener& listener, const std::map<peer_id, endpoint>& listed = {});

/// Closes all sockets and ends all link actors, soon after it returns. Queued messages are lost. `acceptor` may be
/// empty.
void stop_links(const std::map<peer_id, dialer_actor>& dialers, const acceptor_actor& acceptor);

} // namespace troupe
