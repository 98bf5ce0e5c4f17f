/// \file
/// A part of the lasting phase: all disks are slow at every step, and a write takes as long as all its syncs.
#pragma once

#include "troupe/dice.hpp"
#include "troupe/types.hpp"

#include <vector>

namespace troupe {

class stage_world;

/// Plays new segments, a compaction, a transfer, a restart and a join among `nodes`, which must be healed.
/// Throws `story_failed` if L30 or L31 is broken. The disks are quick again afterwards.
void play_slow_disks(stage_world& world, std::vector<peer_id> nodes, dice chance);

} // namespace troupe
