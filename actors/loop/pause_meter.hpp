/// \file
/// Measures how long an event loop could not serve its sockets and timers. Pure: no CAF, no clock.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>

namespace troupe {

/// A process that does not run receives nothing. So its actors subtract these pauses from every silence.
///
/// For example, the loop wants to wake at 1.0 s, and wakes at 7.0 s. The sum rises by 5.95 s.
/// Each turn keeps its `tolerance`, so a real silence still ends in a timeout on a starved host.
class pause_meter {
public:
  /// A turn may take so long, and a wait may end so late.
  static constexpr duration tolerance = std::chrono::milliseconds{50};

  /// The next turn is due at `due`; with `instant::max()`, only input brings one. A turn that begins is due at once.
  void expect_turn(instant now, instant due) {
    sum_ = sum(now);
    late_from_ = due == instant::max() ? due : std::max(now, due) + tolerance;
  }

  /// Returns the sum of all pauses until `now`. It includes the one that has interrupted the present turn.
  [[nodiscard]] duration sum(instant now) const { return now > late_from_ ? sum_ + (now - late_from_) : sum_; }

private:
  duration sum_{};
  instant late_from_ = instant::max();
};

/// The simulator has no loop. It sets this while an actor runs, to the meter of that actor's process.
inline thread_local const pause_meter* simulated_pauses = nullptr;

} // namespace troupe
