/// \file
/// Limits how often a leader hands over by itself.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>

namespace troupe {

/// Spaces the handovers that nobody has ordered. Each pauses the group, and one that fails pauses it for long.
/// A failed handover and a short reign both lead to another one soon, and so double the wait.
class handover_backoff {
public:
  static constexpr duration first_wait = std::chrono::seconds{4};
  static constexpr duration longest_wait = std::chrono::seconds{32};

  /// Returns whether a handover may begin now, and counts it if so.
  [[nodiscard]] bool try_begin(instant now) {
    if (now < allowed_at_)
      return false;
    wait_ = now < allowed_at_ + longest_wait ? std::min(2 * wait_, longest_wait) : first_wait;
    allowed_at_ = now + wait_;
    return true;
  }

private:
  duration wait_{};
  instant allowed_at_ = instant::min();
};

} // namespace troupe
