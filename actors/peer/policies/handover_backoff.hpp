/// \file
/// What a peer remembers of its handovers, beyond its term as leader.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <map>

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
    const bool is_repeated = now < allowed_at_ + longest_wait;
    if (!is_repeated)
      forget_asked();
    wait_ = is_repeated ? std::min(2 * wait_, longest_wait) : first_wait;
    allowed_at_ = now + wait_;
    return true;
  }

  /// Successors take turns while handovers repeat. For example, the last one's snapshot may be damaged, too.
  void note_asked(peer_id id) { ++asked_[id]; }
  [[nodiscard]] int times_asked(peer_id id) const { return asked_.contains(id) ? asked_.at(id) : 0; }
  void forget_asked() { asked_.clear(); }

private:
  duration wait_{};
  instant allowed_at_ = instant::min();
  std::map<peer_id, int> asked_;
};

} // namespace troupe
