/// \file
/// When snapshots and chores may use the disk and a core. They pause between their steps, so that clients wait less.
#pragma once

#include "messages/background_work.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

namespace troupe {

/// Spreads background work while the log is in light use. No pause is longer than 50 ms.
class background_pace {
public:
  /// How long work runs before it pauses.
  static constexpr duration short_turn = std::chrono::microseconds{250};
  /// How long work runs before it asks again, if it need not pause.
  static constexpr duration long_turn = std::chrono::milliseconds{100};

  /// What the work does next.
  struct turn {
    duration pause{}; ///< If not zero, it asks again after so long.
    duration lasts{}; ///< Otherwise it may go on for so long.
  };

  /// Records a finished group commit with `bytes` of entries.
  void note_commit(std::size_t bytes, instant now) {
    excess_bytes_ = std::min(excess_at(now) + static_cast<double>(bytes), most_excess_bytes);
    committed_at_ = now;
    if (bytes >= large_commit_bytes)
      held_until_ = now + hold;
  }

  [[nodiscard]] turn step(const background_work& work, instant now) const {
    const auto is_in_use = committed_at_ && now - *committed_at_ < idle_after;
    if (!is_in_use || excess_at(now) > heavy_excess_bytes)
      return {{}, long_turn};
    const auto due = work.worked < short_turn ? now : end_of_pause(work, now);
    return due > now ? turn{due - now, {}} : turn{{}, short_turn};
  }

private:
  static constexpr int pause_ratio = 5;
  static constexpr duration longest_pause = std::chrono::milliseconds{10};
  /// Work older than this gets at least half of the time, so a large snapshot ends in bounded time.
  static constexpr duration old_after = std::chrono::seconds{4};
  static constexpr duration longest_old_pause = std::chrono::milliseconds{20};
  static constexpr duration idle_after = std::chrono::milliseconds{100};
  /// Large commits keep the disk busy enough. The pieces of a large value follow each other more closely than `hold`.
  static constexpr std::size_t large_commit_bytes = std::size_t{64} << 10;
  static constexpr duration hold = std::chrono::milliseconds{10};
  /// Chores also sync the hint and free disk space, which must not wait long.
  static constexpr duration longest_hold = std::chrono::milliseconds{50};
  /// The load is heavy when the log is so far ahead of the light rate. It stays so for up to a second.
  static constexpr double light_bytes_per_second = 16 << 20;
  static constexpr double heavy_excess_bytes = 32 << 20;
  static constexpr double most_excess_bytes = heavy_excess_bytes + light_bytes_per_second;

  [[nodiscard]] instant end_of_pause(const background_work& work, instant now) const {
    if (now - work.began >= old_after)
      return work.stepped + std::min(work.worked, longest_old_pause);
    const auto rested_at = work.stepped + std::min(work.worked * pause_ratio, longest_pause);
    return std::max(rested_at, std::min(held_until_, work.stepped + longest_hold));
  }

  [[nodiscard]] double excess_at(instant now) const {
    const std::chrono::duration<double> passed = now - committed_at_.value_or(now);
    return std::max(0.0, excess_bytes_ - passed.count() * light_bytes_per_second);
  }

  std::optional<instant> committed_at_;
  instant held_until_ = instant::min();
  double excess_bytes_ = 0; ///< As of the last commit.
};

/// Backs off chores that leave a disk full. A try that fails at once is not delayed, so writes resume soon.
/// One that fails late, as after zeroing a segment, gets a growing pause: up to ten times its own length.
class full_disk_backoff {
public:
  void note_chore(instant began, instant ended, bool is_full) {
    const auto wasted_before = std::exchange(wasted_, is_full ? wasted_ + (ended - began) : duration{});
    due_ = ended + (is_full ? std::min({wasted_before, 10 * (ended - began), longest_pause}) : duration{});
  }
  [[nodiscard]] bool is_due(instant now) const { return now >= due_; }

private:
  static constexpr duration longest_pause = std::chrono::seconds{8};
  duration wasted_{};
  instant due_ = instant::min();
};

/// Counts a step of `work`, which may be its first.
inline void add_step(std::optional<background_work>& work, instant began, instant ended) {
  if (!work)
    work = background_work{began, began, {}};
  work->stepped = ended;
  work->worked += ended - began;
}

} // namespace troupe
