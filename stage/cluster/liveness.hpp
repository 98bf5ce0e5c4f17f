/// \file
/// The second phase of a run: what a healed quorum owes. Each function throws `story_failed` for a broken promise.
#pragma once

namespace troupe {

class stage_world;

/// A quorum is there first, and must have a leader soon, whatever its logs are (L1); then the others begin, too.
void demand_leader_of_first_quorum(stage_world& world);

/// Heals a quorum, which must elect, serve and agree (L1 to L9). With shards, all nodes are healed after a while: then
/// every shard must arrive and serve. A lasting condition may follow (lasting.hpp).
void demand_liveness(stage_world& world);

} // namespace troupe
