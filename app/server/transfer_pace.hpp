/// \file
/// Limits how fast a large value crosses its client's connection while other clients are active.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>

namespace troupe::resp {

/// At full speed, a node and its client each take a whole core during the transfer. Short pauses leave a core free for
/// other clients' requests.
class transfer_pace {
public:
  /// Timers are no finer than a millisecond. A connection that was woken late may make up for this much.
  static constexpr duration most_credit = std::chrono::milliseconds{1};

  /// Counts transferred `bytes`, and pauses if they exceed `rate` bytes per second.
  void count(std::size_t bytes, std::size_t rate, instant now) {
    const std::chrono::duration<double> takes{static_cast<double>(bytes) / static_cast<double>(rate)};
    free_at_ = std::max(free_at_, now - most_credit) + std::chrono::ceil<duration>(takes);
    is_pausing_ = free_at_ > now;
  }

  /// Ends the pause if it is over.
  void look(instant now) { is_pausing_ = is_pausing_ && free_at_ > now; }

  [[nodiscard]] bool is_pausing() const { return is_pausing_; }
  [[nodiscard]] std::optional<instant> wakes_at() const { return is_pausing_ ? std::optional{free_at_} : std::nullopt; }

private:
  instant free_at_ = instant::min();
  bool is_pausing_ = false;
};

} // namespace troupe::resp
