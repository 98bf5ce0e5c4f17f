/// \file
/// Decides whether an event loop is busy. Pure: no CAF, no clock.
#pragma once

#include "troupe/types.hpp"

#include <chrono>

namespace troupe {

/// A loop is busy if it has slept for less than three quarters of the last 20 ms or so.
class load_meter {
public:
  explicit load_meter(instant now) : since_{now} {}

  void note_sleep(instant from, instant until) {
    slept_ += until - from;
    if (until - since_ < window)
      return;
    is_busy_ = 4 * slept_ < 3 * (until - since_);
    since_ = until;
    slept_ = {};
  }

  [[nodiscard]] bool is_busy() const { return is_busy_; }

private:
  static constexpr duration window = std::chrono::milliseconds{20};

  instant since_;
  duration slept_{};
  bool is_busy_ = false;
};

/// The simulator has no loop. It sets this while an actor runs.
inline thread_local bool is_simulated_loop_busy = false;

} // namespace troupe
