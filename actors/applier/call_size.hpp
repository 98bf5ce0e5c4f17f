/// \file
/// Sizes the calls of a state machine, and the deliveries to a service, by the measured cost of an operation.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace troupe {

/// Progress may show only between calls, so a call should end soon. It should also be large, because a state machine
/// may pay for each call. So the size begins at 1, and grows at most fourfold, until a call takes `goal`.
///
/// For example, with a goal of 1 s and commands of 20 ms, the calls get 1, 4, 16, 50, 50, ... commands.
/// A smaller call gains nothing if each call syncs for 2 s. So the size also doubles while that hardly costs time.
class call_size {
public:
  /// After a longer pause, other work may follow, whose cost is unknown.
  static constexpr auto memory = std::chrono::milliseconds{100};

  explicit call_size(duration goal) : goal_{goal} {}

  /// Returns the most operations for a call that begins now.
  [[nodiscard]] std::size_t next(instant now) {
    if (now - ended_at_ > memory)
      *this = call_size{goal_};
    return size_;
  }

  void note_call(std::size_t count, instant began, instant ended) {
    const auto took = std::chrono::duration<double>{std::max(ended - began, duration{1})};
    const auto fitting = std::ceil(static_cast<double>(count) * (goal_ / took));
    size_ = static_cast<std::size_t>(std::clamp(fitting, 1.0, static_cast<double>(std::max(size_, 4 * count))));
    if (last_count_ > 0 && count != last_count_) {
      const auto growth = static_cast<double>(count) / static_cast<double>(last_count_);
      is_cost_per_call_ = std::log(took / last_took_) / std::log(growth) < 0.5;
    }
    if (is_cost_per_call_ && 2 * took <= most_goals * goal_)
      size_ = std::max(size_, 2 * count);
    last_count_ = count;
    last_took_ = took;
    ended_at_ = ended;
  }

private:
  /// A doubled call must end within so many goals, even if its time doubles too. A deadline is four of them.
  static constexpr double most_goals = 3.25;

  duration goal_;
  std::size_t last_count_ = 0;
  std::chrono::duration<double> last_took_{};
  bool is_cost_per_call_ = true; ///< The last change of the count has changed the time by less than its square root.
  std::size_t size_ = 1;
  instant ended_at_{};
};

} // namespace troupe
