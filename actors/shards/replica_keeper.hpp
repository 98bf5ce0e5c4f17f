/// \file
/// The actor that creates and deletes a node's replicas of data groups. It blocks on the disk, and also builds,
/// lends and frees shards.
#pragma once

#include "actors/shards/coordinator.hpp"
#include "actors/shards/shard_actor.hpp"

namespace troupe::sharding {

/// From the keeper to the shard actor. The peer has not begun.
struct replica_made {
  group_id group;
  std::vector<group_member> members;
  peer_actor peer;
  applier_actor applier;
  std::shared_ptr<lent_copies> borrowed; ///< Of its host. Only the applier follows it.
};

/// From a source's host to the keeper, which passes the copy to the target's applier if the node has one.
struct lend_shard {
  shard_id shard = 0;
  std::uint64_t move = 0;
  std::shared_ptr<shard_copy> copy;
};

/// From a host to the keeper, which sends the copy to the group's applier.
struct build_shard {
  group_id group;
  shard_build order;
};

/// Returns a `command_number::start`. A later disk has a higher `since`.
[[nodiscard]] inline std::uint64_t start_of(const shard_node_parts& parts) {
  return parts.self.since << 32 | parts.boot;
}

/// Spawns the keeper into `keeper`, and then recovers the listed replicas on the caller's thread.
/// The keeper takes `event::map_applied`. After `stop_peer` it ends after its last peer.
void start_replicas(caf::actor_system& system, const shard_node_parts& parts,
                    const std::shared_ptr<replica_directory>& directory, const caf::actor& shard_actor,
                    caf::actor& keeper);

} // namespace troupe::sharding

TROUPE_LOCAL_MESSAGE(sharding::replica_made)
TROUPE_LOCAL_MESSAGE(sharding::build_shard)
TROUPE_LOCAL_MESSAGE(sharding::lend_shard)
TROUPE_LOCAL_MESSAGE(sharding::event::map_applied)
TROUPE_LOCAL_MESSAGE(sharding::event::holdings_applied)
