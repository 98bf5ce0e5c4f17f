/// \file
/// A member that is farther away than two heartbeats must catch up, by a snapshot too (L18).
#pragma once

#include "troupe/types.hpp"

#include <set>

namespace troupe {

class stage_world;

/// Cuts a follower off until the leader has compacted its log, and lets it return over long links.
/// Fails the run unless it catches up. `healed` has the leader, and a quorum without that follower.
void demand_far_member(stage_world& world, const std::set<peer_id>& healed);

} // namespace troupe
