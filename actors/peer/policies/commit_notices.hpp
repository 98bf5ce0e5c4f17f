/// \file
/// Decides when a leader notifies its followers of a commit that no entries carry.
#pragma once

#include "troupe/peer_options.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

/// Subscribers and blocked clients at a follower wait for the notice, so it leaves at once while commits are rare.
/// With more than one commit per `commit_notice`, the next entries will probably carry the index, and save a message.
/// Among many groups, notices and their replies would be half of all frames. So on a busy host each notice waits.
class commit_notices {
public:
  explicit commit_notices(const timing& times) : times_{times} {}

  /// Returns whether the notice of this commit leaves at once.
  [[nodiscard]] bool note_commit(bool is_host_busy, instant now) {
    const auto usual = times_.commit_notice;
    const auto limit = now + prompt_notices * usual;
    const auto wanted = std::max(bucket_, now) + usual;
    bucket_ = std::min(wanted, limit);
    const bool waits_long = is_host_busy && usual > duration::zero();
    if (wanted <= limit && !waits_long)
      return true;
    wait_ = waits_long ? std::max(usual, times_.heartbeat / 5) : usual;
    due_ = std::min(due_, now + wait_);
    is_owed_ = has_waited_ = true;
    return false;
  }

  /// The replicators have got the commit index.
  void note_sent() { is_owed_ = false; }

  /// Returns whether a notice that has waited leaves now. The timer goes on while notices wait, since a new one costs
  /// more.
  [[nodiscard]] bool take_due(instant now) {
    if (now < due_)
      return false;
    due_ = std::exchange(has_waited_, false) ? now + wait_ : instant::max();
    return is_owed_;
  }

  [[nodiscard]] instant deadline() const { return due_; }

private:
  /// After a pause, so many notices in a row leave at once. Waking a blocked client takes more than one commit.
  static constexpr int prompt_notices = 3;

  const timing& times_;
  instant bucket_{}; ///< A leaky bucket: each commit adds `commit_notice`.
  instant due_ = instant::max();
  duration wait_{};
  bool is_owed_ = false;
  bool has_waited_ = false; ///< A notice has begun to wait since the last `take_due`.
};

} // namespace troupe
