/// \file
/// Decides how long a leader waits for its own disk. See docs/decisions/0047-slow-parts.md.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <optional>

namespace troupe {

/// A leader blames its disk only while commits are quick. A slow commit shows that no other leader would be quicker.
///
/// For example, the election timeout is 500 ms, and a sync takes 1.2 s. If the followers commit the entry in 5 ms, the
/// leader steps down after 500 ms. If the entry still waits after 250 ms, the leader allows each sync 5 s.
class commit_pace {
public:
  /// `timeout` is the minimum election timeout.
  explicit commit_pace(duration timeout) : timeout_{timeout} {}

  /// Times one entry at a time. The entries after `commit`, up to `last`, are the leader's own, and await a quorum.
  void note(log_index commit, log_index last, instant now) {
    if (timed_ && now - timed_->since >= timeout_ / 2)
      patient_until_ = now + patience * timeout_;
    if (timed_ && timed_->index <= commit)
      timed_.reset();
    if (!timed_ && last > commit)
      timed_ = timed_entry{last, now};
  }

  /// Returns when the leader gives up on a sync that is overdue from `stalls_at` on.
  [[nodiscard]] instant gives_up_at(instant stalls_at) const {
    return std::clamp(patient_until_, stalls_at, stalls_at + (patience - 1) * timeout_);
  }

private:
  /// In timeouts: how long a sync may take, and how long a slow commit counts.
  static constexpr int patience = 10;

  struct timed_entry {
    log_index index;
    instant since;
  };

  duration timeout_;
  std::optional<timed_entry> timed_;
  instant patient_until_ = instant::min();
};

} // namespace troupe
