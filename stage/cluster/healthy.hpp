/// \file
/// A part of the lasting phase: a program that is slow or busy, and has no fault.
#pragma once

#include "troupe/types.hpp"

#include <vector>

namespace troupe {

class stage_world;

/// Plays the healthy program that `stage_knobs::lasting` names. `nodes` must be healed, and have a leader.
/// Throws `story_failed` for a broken promise (L21, L27, L32, L33).
void play_healthy_program(stage_world& world, std::vector<peer_id> nodes);

} // namespace troupe
