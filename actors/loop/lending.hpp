/// \file
/// Decides whether a loop that is about to sleep runs another thread's actor itself. Pure: no CAF, no clock.
/// See docs/decisions/0005-what-runs-where.md.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

namespace troupe {

/// The delay that lent jobs may still cause. A loop lends while this is not negative.
///
/// For example, a sync delays the loop by 10 ms more than is left. The next syncs then run on their own thread, for at
/// least a second and 2,000 syncs. So delays take 1 % of the time at most, and `most_per_job` for each job on average.
class delay_budget {
public:
  static constexpr duration most_per_job = std::chrono::microseconds{5};
  static constexpr int share_of_time = 100;
  static constexpr duration most_saved = std::chrono::milliseconds{10};
  /// A spare thread takes the loop within this time, so no run delays it for longer.
  static constexpr duration longest_delay = std::chrono::milliseconds{20};

  /// Returns whether to lend for a job. Each job adds to the budget, wherever it runs.
  [[nodiscard]] bool admits_job(instant now) {
    const auto earned = std::min(most_per_job, (now - std::exchange(last_job_, now)) / share_of_time);
    left_ = std::min(left_ + earned, most_saved);
    return left_ >= duration::zero();
  }

  /// A negative delay counts as none. Quick jobs must not pay for slow ones, whose delays hit other clients.
  void spend(duration delay, int weight = 1) { left_ -= weight * std::clamp(delay, duration::zero(), longest_delay); }

private:
  duration left_ = most_saved;
  instant last_job_{};
};

/// The decisions of one shared loop. It has one budget for the program's actors, and one for its persisters.
class lending {
public:
  /// What a hop to another thread takes. A run that is shorter delays nobody.
  static constexpr duration hop = std::chrono::microseconds{50};
  /// A loop that works for so long without a pause is busy. Other threads then gain more by working beside it.
  static constexpr duration busy_time = std::chrono::microseconds{200};
  /// A leader's sync may delay its followers' replies for so long. Beyond that, they might have committed without it.
  static constexpr duration short_sync = std::chrono::microseconds{500};
  /// A longer sync counts as a delay even if no input has waited behind it.
  static constexpr duration slow_job = std::chrono::milliseconds{2};
  /// A longer run of an actor counts so many times. A delay of 1 % would show in the 99th percentile of other clients.
  static constexpr int weight_of_slow_actor = 10;
  /// Heartbeats are late if a job suddenly lasts. A peer must tolerate this much.
  static constexpr duration needed_tolerance = 5 * delay_budget::longest_delay;

  /// What a turn has found.
  struct inputs {
    std::size_t links = 0;  ///< Links to other nodes that are ready.
    std::size_t others = 0; ///< Other sockets that are ready, and actors that other threads have woken.
  };

  void stop() { is_allowed_ = false; }

  /// Returns whether to run the one actor of the program that a turn has woken. That turn took `worked`.
  [[nodiscard]] bool admits_actor(duration worked, instant now) {
    return is_allowed_ && worked < busy_time && actors_.admits_job(now);
  }
  /// The run has saved no hop if the actor needs a worker for further messages.
  void note_actor_run(duration took, bool is_finished) {
    actors_.spend(is_finished ? took - hop : took + hop, took > slow_job ? weight_of_slow_actor : 1);
  }

  /// Returns whether to hold a persister back until the loop has nothing else to do.
  [[nodiscard]] bool admits_persister(instant now) { return is_allowed_ && persisters_.admits_job(now); }
  /// The persister gets its own thread after all, and has waited in vain.
  void note_persister_woken(duration waited) { persisters_.spend(waited - busy_time); }
  /// The next turn shows whether this run has delayed anything. A leader has just sent the same entries, and
  /// so `awaits_replies` on its links.
  void note_persister_run(duration took, bool awaits_replies) { last_sync_ = {took, awaits_replies}; }

  void note_turn(inputs found) {
    if (const auto last = std::exchange(last_sync_, std::nullopt)) {
      const bool has_delayed = found.others > 0 || (found.links > 0 && !last->awaits_replies);
      const auto harmless = found.links > 0 ? short_sync : slow_job;
      persisters_.spend(last->took - (has_delayed ? hop : harmless));
    }
  }
  /// Whether the next turn must look for input without waiting.
  [[nodiscard]] bool awaits_turn() const { return last_sync_.has_value(); }

private:
  struct sync {
    duration took;
    bool awaits_replies;
  };

  bool is_allowed_ = true;
  delay_budget actors_;
  delay_budget persisters_;
  std::optional<sync> last_sync_;
};

} // namespace troupe
