/// \file
/// What stories let the actors log.
#pragma once

#include "stage/engine/runtime.hpp"

namespace troupe {

/// Nothing, as a rule: over many seeds it would be a million lines. TROUPE_LOG=info (or trace, for every message) shows
/// it, with the virtual time. To be undone by `forget_virtual_time` before the runtime ends.
void log_by_virtual_time(const stage_runtime& runtime);
void forget_virtual_time();

/// Does both, for a scope.
struct story_logs {
  explicit story_logs(const stage_runtime& runtime) { log_by_virtual_time(runtime); }
  ~story_logs() { forget_virtual_time(); }
};

} // namespace troupe
