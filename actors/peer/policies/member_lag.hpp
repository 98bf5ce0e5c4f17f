/// \file
/// Measures at the leader how far another member's applier is behind. See rule 3 in README.md.
#pragma once

#include "actors/peer/policies/apply_backlog.hpp"
#include "messages/mutant_names.hpp"

#include <optional>

namespace troupe {

/// A leader does not know since when a member has lacked older entries. So those entries count as overdue.
///
/// For example, the leader has applied entry 900. A member restarts, and reports 0 in place of 900.
/// Its lag is endless until it reports 900 again. The same holds for a new member, and after an election.
class member_lag {
public:
  static constexpr duration endless = duration::max();

  /// The entries in the leader's `backlog` have waited as long at the member.
  member_lag(apply_backlog backlog, instant now) : backlog_{std::move(backlog)}, overdue_since_{now} {}

  /// A program's own transport may drop the `applied` index of each reply. Such a member has no lag.
  void note_reply(std::optional<log_index> applied, log_index applied_at_leader, instant now) {
    if (applied && (!applied_ || applied < applied_) && !TROUPE_MUTANT(first_report_is_trusted)) {
      if (!is_overdue())
        overdue_since_ = now;
      overdue_ = applied_at_leader;
    }
    has_replied_ = true;
    applied_ = applied;
    if (applied)
      backlog_.note_applied(*applied);
  }

  void note_commit(log_index commit, instant now) {
    if (applied_ || !has_replied_)
      backlog_.note_commit(commit, now);
  }

  [[nodiscard]] duration at(instant now) const {
    if (is_overdue())
      return endless;
    return applied_ ? backlog_.waited(now) : duration::zero();
  }

  /// Returns whether the lag has been endless for less than `span`. The next replies may well end that.
  [[nodiscard]] bool is_newly_overdue(instant now, duration span) const {
    return is_overdue() && now - overdue_since_ < span;
  }

  [[nodiscard]] std::optional<log_index> applied() const { return applied_; }

private:
  [[nodiscard]] bool is_overdue() const { return !has_replied_ || applied_.value_or(overdue_) < overdue_; }

  apply_backlog backlog_;
  bool has_replied_ = false;
  std::optional<log_index> applied_; ///< By the newest reply.
  log_index overdue_;                ///< The entries up to here count as overdue.
  instant overdue_since_;
};

} // namespace troupe
