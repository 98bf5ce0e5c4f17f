/// \file
/// Decides whether a fork outlives the next change of the state.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace troupe {

/// While a fork lives, the state copies each part that it changes. In a large state, that slows all writes.
/// The alternative costs one fork for each block. So a fork is kept only for dense requests, or a small state.
class speculation_policy {
public:
  /// Notes that a block's fork is ready at `now`. Forking it and catching up for the first time has taken `cost`.
  void note_block(duration cost, instant now) {
    cost = std::max(cost, copy_cost_);
    paid_at_ = std::min(std::max(paid_at_, now) + std::max(least_gap, gap_ratio * cost), now + 2 * burst);
    is_dense_ = paid_at_ > now + burst;
  }

  /// Notes that a block goes on after a request. Many clients make few blocks of many requests.
  void note_request() { paid_at_ += least_gap / 4; }

  /// Notes the large value that the last block's fork has copied; 0 if none. A new fork would probably copy it again.
  void note_large_copy(std::uint64_t bytes) { copy_cost_ = std::chrono::microseconds{bytes / copied_bytes_per_us}; }

  [[nodiscard]] bool is_dense() const { return is_dense_; }
  /// `state_bytes` is by `state_machine::measure_state`.
  [[nodiscard]] bool keeps_fork(std::uint64_t state_bytes) const {
    return is_dense_ || state_bytes < small_state_bytes;
  }

private:
  /// Blocks are dense if their average gap is below this, or below a multiple of their cost.
  static constexpr duration least_gap = std::chrono::milliseconds{2};
  static constexpr int gap_ratio = 4;
  /// How far blocks may run ahead of that pace.
  static constexpr duration burst = std::chrono::milliseconds{100};
  static constexpr std::uint64_t small_state_bytes = std::uint64_t{256} << 10;
  static constexpr std::uint64_t copied_bytes_per_us = 1000;

  duration copy_cost_{};
  instant paid_at_ = instant::min();
  bool is_dense_ = false;
};

} // namespace troupe
