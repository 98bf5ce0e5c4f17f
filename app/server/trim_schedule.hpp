/// \file
/// Decides when a node returns free memory to the system.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resp {

/// Rounds of trimming follow when the memory that a node needs has fallen.
/// A snapshot or a backup may still hold the deleted data, so the rounds go on for some minutes, ever more rarely.
class trim_schedule {
public:
  static constexpr duration between_steps = std::chrono::milliseconds{1};

  /// Returns when a round is due, if this figure makes it due sooner.
  [[nodiscard]] std::optional<instant> note(std::uint64_t needed_bytes, instant now) {
    peak_bytes_ = std::max(peak_bytes_, needed_bytes);
    if (peak_bytes_ - needed_bytes < std::max(least_fall_bytes, peak_bytes_ / 8))
      return std::nullopt;
    peak_bytes_ = needed_bytes;
    return begin_anew(now);
  }

  /// Returns when a round is due, unless one is due soon anyway.
  [[nodiscard]] std::optional<instant> begin_anew(instant now) {
    const bool is_due_soon = rounds_ < quick_rounds;
    rounds_ = 0;
    return is_due_soon ? std::nullopt : std::optional{now};
  }

  /// A round has ended, and its last step `took` so long. Returns when the next is due, if any.
  [[nodiscard]] std::optional<instant> end_round(duration took, instant now) {
    if (++rounds_ >= all_rounds)
      return std::nullopt;
    const duration usual = std::chrono::seconds{rounds_ < quick_rounds ? 1 : 4 << (rounds_ - quick_rounds)};
    return now + std::max(usual, 50 * took);
  }

private:
  static constexpr std::uint64_t least_fall_bytes = std::uint64_t{8} << 20;
  static constexpr int quick_rounds = 8;
  static constexpr int all_rounds = 14;

  std::uint64_t peak_bytes_ = 0; ///< Since the last fall.
  int rounds_ = all_rounds;      ///< Likewise.
};

} // namespace troupe::resp
