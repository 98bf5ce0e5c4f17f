/// \file
/// When numbered operations are sent again, and what their client learns (docs/decisions/0021-node-sessions.md).
#pragma once

#include "messages/mutant_names.hpp"
#include "troupe/raft_messages.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe {

/// The waits of one sender: a pause after a refusal, and a timeout for the next answer.
class retry_rule {
public:
  /// Counts the copies of a command that may have run. A refusal describes only one of them.
  class copies {
  public:
    void note_sent() { ++open_; }
    /// One copy was refused. Every refusal but `uncertain` proves that this copy has not run.
    void note_refused(refusal why) {
      if (why != refusal::uncertain)
        open_ = TROUPE_MUTANT(retry_hides_uncertainty) ? 0 : open_ - 1;
    }

    [[nodiscard]] bool may_have_run() const { return open_ > 0; }
    /// Returns whether the client receives this refusal at once. A full disk lasts, so a retry would only delay it.
    [[nodiscard]] bool is_final(refusal why) const {
      return !may_have_run() && (why == refusal::busy || why == refusal::too_large);
    }
    /// Returns what the client receives if the command is given up now.
    [[nodiscard]] refusal outcome(refusal if_not_run) const { return may_have_run() ? refusal::uncertain : if_not_run; }

  private:
    std::uint32_t open_ = 0;
  };

  /// The timeout begins at `first`. It doubles with each silence, up to `longest`.
  retry_rule(duration first, duration longest) : first_{first}, longest_{std::max(first, longest)} {}

  void pause(instant now) { sends_at_ = now + pause_after_refusal; }
  void resume() { sends_at_ = {}; }
  [[nodiscard]] bool is_paused(instant now) const { return now < sends_at_; }
  /// Returns `due`, or the end of the pause if that is sooner.
  [[nodiscard]] instant deadline(instant due, instant now) const {
    return is_paused(now) ? std::min(due, sends_at_) : due;
  }

  /// The oldest open operation was sent.
  void begin_wait(instant now) { silent_since_ = now; }
  /// An answer or a new leader has come, so the wait begins with the first timeout.
  void note_progress(instant now) {
    begin_wait(now);
    timeout_ = first_;
  }
  /// The leader has spent so long on an evaluation, and could not answer.
  void postpone(duration by) { silent_since_ += by; }
  [[nodiscard]] instant silent_since() const { return silent_since_; }
  /// Returns when what was sent counts as lost.
  [[nodiscard]] instant lost_at() const { return silent_since_ + timeout_; }
  /// It is sent again. A slow cluster must not get ever more work, so the next wait is longer.
  void note_loss() { timeout_ = std::min(2 * timeout_, longest_); }

private:
  static constexpr auto pause_after_refusal = std::chrono::milliseconds{10};

  duration first_;
  duration longest_;
  duration timeout_ = first_;
  instant silent_since_{};
  instant sends_at_{};
};

} // namespace troupe
