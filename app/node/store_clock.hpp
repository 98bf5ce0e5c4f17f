/// \file
/// The store's time as this node estimates it between entries.
#pragma once

#include "actors/peer/policies/member_clocks.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>

namespace troupe::resp {

/// Reads and idle leaders go by this time, so keys expire on time also at a node whose own clock is off.
class store_clock {
public:
  /// Takes `peer_state::machine_time`. Returns whether that is a jump.
  bool note(std::optional<std::int64_t> machine_time, instant now) {
    const auto before = base_;
    base_ = machine_time ? std::optional{*machine_time - microseconds_at(now)} : std::nullopt;
    return base_ && (!before || std::abs(*base_ - *before) > clock_tolerance);
  }

  /// Returns milliseconds since 1970. `wall` is the node's own clock, in microseconds.
  [[nodiscard]] std::int64_t time(std::int64_t wall, instant now) const {
    const auto estimate = base_ ? *base_ + microseconds_at(now) : wall;
    return (wall > estimate + clock_tolerance ? estimate : std::max(wall, estimate)) / 1000;
  }

private:
  std::optional<std::int64_t> base_; ///< The store's time minus the monotonic clock, in microseconds.
};

} // namespace troupe::resp
