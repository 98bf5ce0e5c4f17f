/// \file
/// Decides how long a caller waits for a leader's successor. See docs/decisions/0047-slow-parts.md.
#pragma once

#include "messages/mutant_names.hpp"
#include "troupe/client_messages.hpp"

#include <algorithm>

namespace troupe {

/// Stretches a wait by eight of the slowest syncs or commits that the peer's states show, up to 20 election timeouts.
/// A disk that hangs earns no more time. Nor does a leader that has stepped down, if no election follows.
class handover_wait {
public:
  /// `timeout` is the minimum election timeout.
  explicit handover_wait(duration timeout) : timeout_{timeout} {}

  /// Takes the peer's present state. Call it often during the wait.
  void note(const peer_state& state, instant now) {
    if (!state.is_leader || state.commit == state.last || state.commit != commit_ || state.term != led_term_)
      committed_at_ = now;
    commit_ = state.commit;
    slowest_ = std::max({slowest_, state.recent_sync, state.sync_pending_for, now - committed_at_});
    if (state.is_leader) {
      led_term_ = state.term;
      led_at_ = now;
    }
    // A successor is silent while it syncs its vote. That may cost the leader its quorum.
    has_resigned_ = state.term == led_term_ && now - led_at_ > 2 * slowest_;
  }

  /// Returns how much longer than usual the caller waits.
  [[nodiscard]] duration extra() const {
    if (has_resigned_ || slowest_ >= 10 * timeout_ || TROUPE_MUTANT(stop_ignores_slow_disks))
      return duration::zero();
    return std::min(8 * slowest_, 20 * timeout_);
  }

private:
  duration timeout_;
  duration slowest_{};
  log_index commit_;
  instant committed_at_{};
  term_number led_term_;
  instant led_at_{};
  bool has_resigned_ = false;
};

} // namespace troupe
