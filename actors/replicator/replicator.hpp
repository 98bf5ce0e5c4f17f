/// \file
/// The replicator: one actor per follower and term, around the core in progress.hpp.
#pragma once

#include "actors/peer/handles.hpp"
#include "actors/peer/host_budget.hpp"
#include "actors/placement.hpp"
#include "messages/protocol.hpp"
#include "troupe/peer_options.hpp"

namespace troupe {

/// What a replicator is made of.
struct replicator_parts {
  envelope about; ///< From the leader, to the follower, in the leader's term.
  std::uint32_t incarnation = 1;
  log_position probe_from;
  /// What the follower has lost, as far as it said.
  troupe::repair repair;
  peer_options options;
  peer_actor leader;
  raft_actor follower;
  std::shared_ptr<host_budget> budget = {}; ///< Of all that its host sends to the follower's. May be null.
};

/// Makes a replicator. It is silent until the leader's first news, and whenever its lease has lapsed.
[[nodiscard]] replicator_actor spawn_replicator(caf::actor_system& system, placement where, replicator_parts parts);

/// Only for the simulator, whose one thread runs all actors.
[[nodiscard]] log_index next_index_of(const replicator_actor& replicator);

} // namespace troupe
