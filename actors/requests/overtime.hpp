/// \file
/// Gives a command more time while the commands before it finish. See docs/decisions/0047-slow-parts.md.
#pragma once

#include "messages/application.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <cstdint>

namespace troupe {

/// A replica's progress, as `peer_state` has it.
struct apply_progress {
  duration backlog_age{};
  instant applied_at{};

  /// Returns when the replica last finished an entry that a command with this deadline may wait behind.
  /// A short backlog shows no long work. Nor do entries count that were committed after the deadline.
  [[nodiscard]] instant before(instant deadline, instant now) const {
    constexpr duration short_backlog = std::chrono::milliseconds{100};
    return backlog_age > std::max(now - deadline, short_backlog) ? applied_at : instant{};
  }
};

/// Only what is ahead of a command counts as its progress. That is finite, so a lost command ends under any load.
///
/// For example, batches 7 and 8 are open, and 7 gets an answer each second. Both wait on. Answers to 9 would not help.
class overtime {
public:
  /// A command waits for `span` after each progress.
  explicit overtime(duration span) : span_{span} {}

  /// Notes an answer to a command of the batch with that number. Later batches have higher numbers.
  void note_answer(std::uint64_t number, instant now) {
    answered_ = number;
    answered_at_ = now;
  }

  /// Returns the present deadline of a batch. `applied_at` is when a replica last finished an entry ahead of it.
  [[nodiscard]] instant deadline_of(std::uint64_t number, instant deadline, instant applied_at) const {
    const auto last = number >= answered_ ? std::max(answered_at_, applied_at) : applied_at;
    return last == instant{} || TROUPE_MUTANT(deadline_ignores_progress) ? deadline : std::max(deadline, last + span_);
  }

  /// Moves the deadline of a batch that a leader may have taken.
  /// A slow network delays answers, too. So they count only once this node's replica has shown long work.
  void extend(std::uint64_t number, awaiting& who, const apply_progress& own, instant now) const {
    const auto applied_at = own.before(who.deadline - who.overtime, now);
    if (applied_at == instant{} && who.overtime == duration::zero())
      return;
    const auto later = deadline_of(number, who.deadline, applied_at);
    who.overtime += later - std::exchange(who.deadline, later);
  }

private:
  duration span_;
  std::uint64_t answered_ = 0;
  instant answered_at_{};
};

} // namespace troupe
