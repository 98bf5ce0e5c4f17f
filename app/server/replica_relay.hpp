/// \file
/// Carries the events of a node's replica to its gateway.
#pragma once

#include "app/store/replica_events.hpp"
#include "troupe/actors.hpp"
#include "troupe/peer.hpp"

#include <caf/all.hpp>

#include <functional>

namespace troupe::resp {

struct replica_report {
  commands::replica_events events;
};

using replica_listener = caf::typed_actor<caf::reacts_to<replica_report>>;

/// From now on the reports go to `who`.
struct listen_to_replica {
  replica_listener who;
};

/// The replica works before its gateway is open. Until then the relay keeps the events that still matter.
using replica_relay = replica_listener::extend<caf::reacts_to<listen_to_replica>>;

/// `where` is the gateway's place: then an event reaches the gateway before a client's next request.
[[nodiscard]] replica_relay spawn_replica_relay(caf::actor_system& system, placement where);

/// Returns the store's `notify`. Any thread may call it.
[[nodiscard]] std::function<void(const commands::replica_events&)> notifier_of(const replica_relay& relay);

} // namespace troupe::resp

TROUPE_LOCAL_MESSAGE(resp::replica_report)
TROUPE_LOCAL_MESSAGE(resp::listen_to_replica)
