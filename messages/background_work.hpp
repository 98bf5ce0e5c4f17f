/// \file
/// How long the disk worker has been busy with a snapshot or a run of chores. See actors/persister/background_pace.hpp.
#pragma once

#include "troupe/types.hpp"

namespace troupe {

/// Work that is done in steps, between group commits.
struct background_work {
  instant began;     ///< Its first step.
  instant stepped;   ///< When its last step ended.
  duration worked{}; ///< What its steps have taken since its last pause.
};

} // namespace troupe
