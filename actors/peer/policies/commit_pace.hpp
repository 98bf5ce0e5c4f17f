/// \file
/// Decides how long a leader waits for its own disk, and for a transfer. See docs/decisions/0047-slow-parts.md.
#pragma once

#include "messages/mutant_names.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <optional>

namespace troupe {

/// A leader allows each sync ten election timeouts. It allows only one if the others have proved to be quicker.
///
/// For example, the election timeout is 500 ms, and a sync takes 1.2 s. If the followers commit the entry in 5 ms, the
/// leader steps down after 500 ms. It stays if that commit is slow too, or if the write holds no entry.
class commit_pace {
public:
  /// `timeout` is the minimum election timeout.
  explicit commit_pace(duration timeout) : timeout_{timeout} {}

  /// Times one entry at a time. The entries after `commit`, up to `last`, are the leader's own, and await a quorum.
  void note(log_index commit, log_index last, instant now) {
    if (timed_ && now - timed_->since >= timeout_ / 2) {
      patient_until_ = now + patience * timeout_;
      slow_commit_ = std::min(now - timed_->since, patience * timeout_);
      quick_commit_ = {};
    } else if (timed_ && timed_->index <= commit) {
      slow_commit_ = {};
      quick_commit_ = commit;
    }
    if (timed_ && timed_->index <= commit)
      timed_.reset();
    if (!timed_ && last > commit)
      timed_ = timed_entry{last, now};
  }

  /// Returns when the leader gives up on a sync that is overdue from `stalls_at` on. Its own log is durable up to
  /// `durable`. One quick commit among slow ones proves nothing, because the times of syncs vary.
  [[nodiscard]] instant gives_up_at(instant stalls_at, log_index durable) const {
    const auto latest = stalls_at + (patience - 1) * timeout_;
    const bool are_others_quicker = quick_commit_ > durable || TROUPE_MUTANT(idle_leader_blames_disk);
    return are_others_quicker ? std::clamp(patient_until_, stalls_at, latest) : latest;
  }

  /// Returns how long the newest slow commit has taken so far, up to ten timeouts. Returns zero after a quick one.
  [[nodiscard]] duration slow_commit() const {
    return TROUPE_MUTANT(transfer_ignores_slow_commits) ? duration::zero() : slow_commit_;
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
  duration slow_commit_{};
  log_index quick_commit_; ///< The commit index after the newest commit, if that was quick.
};

} // namespace troupe
