/// \file
/// The gateway whose connections are sockets.
#pragma once

#include "app/server/gateway.hpp"

#include <expected>
#include <string>

namespace troupe::resp {

/// An open gateway.
struct open_gateway {
  gateway_actor gateway;
  endpoint bound;              ///< As asked for, with the port that was bound.
  endpoint cluster_bound = {}; ///< Likewise.
  endpoint sentinel_bound = {};
};

/// Listens for Redis clients and submits what they ask to `peer`. Says in words why it cannot listen. When `peer` dies,
/// writes on their way end as uncertain, and everything else with an error, at once.
[[nodiscard]] std::expected<open_gateway, std::string> spawn_gateway(caf::actor_system& system, const peer_actor& peer,
                                                                     const gateway_options& options);

} // namespace troupe::resp
