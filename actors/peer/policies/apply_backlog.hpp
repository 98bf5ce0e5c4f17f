/// \file
/// Measures how long committed entries wait for one member's applier.
#pragma once

#include "actors/support/fifo.hpp"
#include "troupe/types.hpp"

#include <algorithm>

namespace troupe {

/// A backlog is measured in time, because entries differ in cost.
class apply_backlog {
public:
  /// Notes that the entries up to `index` are committed.
  void note_commit(log_index index, instant now) {
    if (index <= (marks_.empty() ? applied_ : marks_.back().index))
      return;
    // The gaps between marks grow with the backlog's age. So a stuck applier costs a few hundred marks at most.
    if (!marks_.empty() && now - marks_.back().at <= waited(now) / 16)
      marks_.back().index = index;
    else
      marks_.push_back({index, now});
  }

  /// Notes that the member has applied the log up to `index`. After its restart, that index may be lower than before.
  void note_applied(log_index index) {
    applied_ = index;
    while (!marks_.empty() && marks_.front().index <= index)
      marks_.pop_front();
  }

  /// Returns how long the oldest unapplied entry has been committed; zero if there is none.
  [[nodiscard]] duration waited(instant now) const {
    return marks_.empty() ? duration::zero() : std::max(now - marks_.front().at, duration::zero());
  }

  /// Returns the last entry that was committed within `span` of the oldest unapplied one, or else `commit`.
  [[nodiscard]] log_index end_of_oldest(duration span, log_index commit) const {
    const auto later =
        std::ranges::find_if(marks_, [&](const mark& each) { return each.at - marks_.front().at > span; });
    return later == marks_.end() ? commit : std::prev(later)->index;
  }

private:
  /// The entries after the previous mark, up to `index`, were committed at about `at`.
  struct mark {
    log_index index;
    instant at;
  };

  fifo<mark> marks_;
  log_index applied_;
};

} // namespace troupe
