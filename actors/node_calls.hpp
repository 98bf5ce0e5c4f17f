/// \file
/// The calls that `node` and `durable_peer` share. node.hpp documents them.
#pragma once

#include "actors/peer/handles.hpp"
#include "troupe/node.hpp"

namespace troupe {

/// Returns `state` as an embedding program gets it. Its `waits_for` also covers a join and a refusal.
[[nodiscard]] peer_state for_embedder(peer_state state);

/// Returns the first known leader that is not `other_than`. Returns `nobody` after `timeout`, or if the peer stops.
[[nodiscard]] peer_id await_leader(const peer_actor& peer, duration timeout, peer_id other_than = nobody);

[[nodiscard]] change_result transfer_leadership(const peer_actor& peer, const node_config& config, peer_id to);

[[nodiscard]] change_result change_members_at(const node_actor& node, const node_config& config,
                                              const member_change& change);

} // namespace troupe
