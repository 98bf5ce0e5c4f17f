/// \file
/// The gateway of a node in the simulator: production's server in a scheduled actor, without sockets.
#pragma once

#include "app/server/gateway.hpp"
#include "stage/cluster/gate.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace troupe {

/// Bytes of a client have arrived; the first ones open its connection.
struct client_bytes {
  std::uint64_t client = 0;
  std::string bytes;
};

/// A client has taken so many bytes of what was said to it.
struct client_took {
  std::uint64_t client = 0;
  std::size_t bytes = 0;
};

/// No more bytes will come from a client; it still listens, unless it has hung up.
struct client_ended {
  std::uint64_t client = 0;
  bool hangs_up = false;
};

using simulated_gateway = client_actor::extend<caf::reacts_to<client_bytes>, caf::reacts_to<client_took>,
                                               caf::reacts_to<client_ended>, caf::reacts_to<resp::server_due>>;

/// Where a gateway's connections lead, and what it may take up.
struct gateway_parts {
  stage_runtime& runtime;
  gate_watch& watch;
  resp::client_limits limits;
  gather_limits gather;
  std::function<void(std::uint64_t client, std::string bytes)> says;
  /// Bytes of a client are to be held back, or not any more.
  std::function<void(std::uint64_t client, bool reads)> reads;
  /// Whether a client has sent bytes that are held back.
  std::function<bool(std::uint64_t client)> has_unread_input;
  std::function<void(std::uint64_t client)> closes;
  /// A query as its client means it; empty if it is none.
  std::function<std::string_view(operation_id id)> query;
  /// Whether clients use commands that release 0.1 did not know.
  bool knows_all_commands = false;
};

/// A gateway before `peer`. It stops once `parts` is empty, like a node without power.
[[nodiscard]] simulated_gateway spawn_simulated_gateway(caf::actor_system& system, const peer_actor& peer,
                                                        std::shared_ptr<const std::optional<gateway_parts>> parts);

} // namespace troupe

TROUPE_LOCAL_MESSAGE(client_bytes)
TROUPE_LOCAL_MESSAGE(client_took)
TROUPE_LOCAL_MESSAGE(client_ended)
