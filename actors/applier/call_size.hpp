/// \file
/// Sizes the calls of a state machine by their own time.
#pragma once

#include "actors/applier/workload.hpp"
#include "messages/mutant_names.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>

namespace troupe {

/// Progress may show only between calls, so a call should end soon. It should also be large, because a state machine
/// may pay for each call. So the size begins at 1, and doubles while a call takes under a quarter of `limit`.
///
/// For example, with a limit of 5 s and commands of 50 ms, the calls get 1, 2, 4, 8, 16, 32, 16, 32, ... commands.
/// A smaller call gains nothing if each call syncs for 0.7 s. So the size also doubles while that hardly costs time.
class call_size {
public:
  /// `limit` is how long a call may take before it looks like a hang. By default, no call is too long.
  explicit call_size(duration limit = duration::max()) : limit_{limit} {}

  /// Returns the most items for the next call.
  [[nodiscard]] std::size_t next() const {
    return limit_ == duration::max() || TROUPE_MUTANT(calls_ignore_cost) ? most_at_once : size_;
  }

  /// Notes that items have come while none were waiting. After a pause, their cost is unknown.
  void note_arrival(instant now) {
    if (now - ended_at_ > pause)
      *this = call_size{limit_};
  }

  /// Notes a call of at least one item.
  void note_call(std::size_t count, instant began, instant ended) {
    if (count != last_.count)
      other_ = last_;
    last_ = {count, std::max(ended - began, duration{1})};
    ended_at_ = ended;
    size_ = std::min(size_after_last(), most_at_once);
  }

private:
  struct call {
    std::size_t count = 0;
    duration took{};
  };

  static constexpr auto pause = std::chrono::milliseconds{100};

  [[nodiscard]] std::size_t size_after_last() const {
    const auto goal = limit_ / 4;
    const auto [count, took] = last_;
    if (took < goal) { // A call that was not full keeps the size, as far as that many items would be quick, too.
      const auto fitting = std::min(static_cast<std::size_t>(goal / took), most_at_once) * count;
      return std::max(2 * count, std::min(size_, fitting));
    }
    if (has_time_grown())
      return std::max<std::size_t>(count / 2, 1);
    return took < limit_ / 16 * 7 ? 2 * count : count; // The doubled call may take twice as long after all.
  }

  /// Returns whether the larger of two calls took clearly longer. With twice the items, that is 41 % longer.
  [[nodiscard]] bool has_time_grown() const {
    const auto& [small, large] = std::minmax(last_, other_, [](auto a, auto b) { return a.count < b.count; });
    const auto ratio = [](auto a, auto b) { return static_cast<double>(a) / static_cast<double>(b); };
    return small.count > 0
        && ratio(large.took.count(), small.took.count()) >= std::sqrt(ratio(large.count, small.count));
  }

  duration limit_;
  std::size_t size_ = 1;
  call last_;
  call other_; ///< The newest call whose count differs from that of `last_`.
  instant ended_at_{};
};

} // namespace troupe
