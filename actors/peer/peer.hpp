/// \file
/// The peer's actor. It gives each message to `peer_core`, and carries out what that returns.
#pragma once

#include "actors/peer/handles.hpp"
#include "actors/peer/peer_core.hpp"
#include "actors/placement.hpp"
#include "messages/protocol.hpp"
#include "troupe/peer.hpp"

namespace troupe {

/// All of it exists before the peer does.
struct peer_actor_parts : peer_core_parts {
  std::map<peer_id, raft_actor> others;
  persister_actor persister;
  disk_worker_actor disk_worker;
  applier_actor applier;
  promise_keeper promises;     ///< Needed only to support a level above 1.
  bool is_disk_shared = false; ///< Persister and disk worker do not end with this peer.
  bool may_be_closed = false;  ///< Others may end its disk or its service, and with it the peer.
  placement replicators = placement::scheduled;
  fatal_handler on_fatal;
};

/// The peer is silent until it hears `begin`. Applier, persister and disk worker end with it, and it with them.
[[nodiscard]] peer_actor spawn_peer(caf::actor_system& system, placement where, peer_actor_parts parts);

/// Logs an error and returns true if `handle` is a proxy of CAF's middleman, which cannot carry Troupe's messages.
bool report_if_remote(peer_id self, const std::string& name, const caf::actor& handle);

struct peer_insides {
  const peer_core* core = nullptr; ///< Null once the peer has ended.
  const std::map<peer_id, replicator_actor>* replicators = nullptr;
};

/// Only for the simulator, whose one thread runs all actors. Unlike a request, it leaves the run as it is.
[[nodiscard]] peer_insides look_into(const peer_actor& peer);

/// A shared disk cannot serve this peer any more, so the peer ends. The disk serves the other groups.
struct log_failed {
  std::string why;
};

/// A peer, as a shared disk sees it.
using log_failure_listener = caf::typed_actor<reacts_to<log_failed>>;

} // namespace troupe

TROUPE_LOCAL_MESSAGE(log_failed)
