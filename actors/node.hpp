/// \file
/// Puts the actors of a peer together. The one place that decides where each of them runs.
#pragma once

#include "actors/peer/handles.hpp"
#include "actors/peer/host_state.hpp"
#include "actors/persister/shared_log.hpp"
#include "messages/membership.hpp"
#include "messages/protocol.hpp"
#include "troupe/peer.hpp"

namespace troupe {

/// The actors of one peer; complete, and silent until `begin` is sent to `peer`.
struct peer_troupe {
  peer_actor peer;
  persister_actor persister;
  disk_worker_actor disk_worker;
  applier_actor applier;
};

/// What a peer needs to raise the feature level. Without it, the peer stays at level 1.
struct level_parts {
  level_options options = {};
  promise_keeper promises = {};
  session_id session = {}; ///< Numbers its clients' commands from level 2 on.
  bool are_commands_resent = false; ///< See `peer_core_parts`.
  bool keeps_elapsed_time = false;  ///< Likewise.
  bool is_named_alone = false;      ///< Likewise.
  bool is_paced = false;            ///< Likewise. Its links then give it its turns.
  std::function<void(log_index)> before_state_moves = {}; ///< See `checkpoints::move_listener`.
  /// From `replica_opened`. With it, a peer on a shared disk is made without blocking.
  /// If `make_peer` throws, the caller sends `release_log`.
  std::shared_ptr<recovered_replica> recovered = {};
  std::shared_ptr<host_state> host = {}; ///< See `peer_core_parts`.
};

/// `make`, for those who want to see all of the peer's actors. Throws as `make` does. With `known`, the newest
/// committed configuration that its node has noted, members can change. The peer then needs a store of its own,
/// or `level_parts::recovered`.
[[nodiscard]] peer_troupe make_peer(caf::actor_system& system, peer_parts parts,
                                    const std::optional<membership>& known = {}, const level_parts& levels = {});

} // namespace troupe
