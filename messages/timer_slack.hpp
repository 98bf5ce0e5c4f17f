/// \file
/// How exact a timer has to be.
#pragma once

#include "troupe/types.hpp"

namespace troupe {

/// How much sooner or later than asked a timer may fire. Each wake-up of an idle node costs far more than its work, so
/// timers with slack share theirs.
struct timer_slack {
  duration early{};
  duration late{};
};

} // namespace troupe
