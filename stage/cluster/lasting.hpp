/// \file
/// The last phase of some runs: one part of a healed cluster stays slow, and the cluster must serve all the same.
#pragma once

#include "troupe/types.hpp"

#include <set>

namespace troupe {

class stage_world;

/// Heals all able nodes, and plays `stage_knobs::lasting`. Throws `story_failed` for a broken promise (L19 to L33).
/// Returns the nodes that are healthy afterwards. A condition that needs more nodes than are left is skipped.
[[nodiscard]] std::set<peer_id> play_lasting_condition(stage_world& world);

} // namespace troupe
