/// \file
/// Judges each plan that the controller applies (I43).
#pragma once

#include "troupe/shard_map.hpp"

#include <string>

namespace troupe {

/// Returns the promise that the step from `before` to `after` breaks; empty if it breaks none.
/// It goes by the zones that the planner knew, and shares no code with it.
[[nodiscard]] std::string broken_placement_rule(const shard_map& before, const shard_map& after);

} // namespace troupe
