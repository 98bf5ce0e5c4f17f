/// \file
/// Decides when a leader makes all replicas hash their state.
#pragma once

#include "messages/application.hpp"
#include "troupe/peer_options.hpp"

#include <algorithm>

namespace troupe {

/// A hash is due every `peer_options::state_hash_entries` entries. If that setting is unset, it also waits for its
/// share of the time. For example, a hash takes 40 ms. The next one is then proposed 1.96 s after its end, at the
/// earliest. If it was due before, a tick proposes it, even if no further command comes.
class hash_schedule {
public:
  hash_schedule(const peer_options& options, bool is_state_hashed)
      : every_{is_state_hashed ? options.state_hash_entries.value_or(default_state_hash_entries) : 0},
        is_paced_{!options.state_hash_entries} {}

  /// Followers measure their hashes, too. So a new leader knows when the next one may come.
  /// The waits do not add up, because a follower or a replay does not set the pace.
  void handle(const applied& report, instant now) {
    applied_ = report.up_to;
    if (report.hashed && report.hashed->index > newest_.index)
      newest_ = *report.hashed;
    if (is_paced_ && report.hashing_took > duration::zero())
      allowed_at_ = std::max(allowed_at_, now + (time_share - 1) * report.hashing_took);
  }

  /// Returns whether the leader of `term` is to propose a hash now. It then calls `note_proposal`.
  /// A hash that lacks only its share of the time becomes postponed.
  [[nodiscard]] bool check_due(term_number term, instant now) {
    if (every_ == 0 || applied_ < due_)
      return false;
    const bool is_last_one_measured = proposed_.term != term || proposed_.index <= applied_;
    if (!is_paced_ || (is_last_one_measured && now >= allowed_at_))
      return true;
    is_postponed_ = true;
    return false;
  }

  /// `at` is empty if the proposal was refused. A postponed hash then stays due, and any other is skipped.
  void note_proposal(std::optional<log_position> at) {
    if (!at && is_postponed_)
      return;
    proposed_ = at.value_or(proposed_);
    due_ = applied_ + every_;
    is_postponed_ = false;
  }

  [[nodiscard]] bool is_postponed() const { return is_postponed_; }
  /// Returns the newest hash of this peer's state. The entry carries it, for the others to compare.
  [[nodiscard]] const hashed_place& newest() const { return newest_; }

private:
  static constexpr int time_share = 50; ///< Hashes take one part in so many.

  std::uint64_t every_;
  bool is_paced_;
  hashed_place newest_;
  log_index applied_;
  log_index due_;
  log_position proposed_;
  instant allowed_at_{};
  bool is_postponed_ = false;
};

} // namespace troupe
