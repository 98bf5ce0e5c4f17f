/// \file
/// When the requests of an open loop are due. No clock.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>

namespace troupe::bench {

/// Requests at a steady rate, whatever becomes of them: the first at once, each next a while later. Their latency
/// counts from here, so that a server which holds up one request is charged for all that had to wait behind it.
class due_times {
public:
  /// `rate` is requests per second, at least 1.
  due_times(instant begin, std::uint64_t rate) : begin_{begin}, rate_{rate} {}

  /// When a request is due; the first has number 0.
  [[nodiscard]] instant of(std::uint64_t number) const {
    return begin_ + std::chrono::seconds{number / rate_} + duration{number % rate_ * second / rate_};
  }

  /// How many are due in so long a time, beginning with the first.
  [[nodiscard]] std::uint64_t within(duration span) const {
    const auto nanoseconds = static_cast<std::uint64_t>(span.count());
    return nanoseconds / second * rate_ + (nanoseconds % second * rate_ + second - 1) / second;
  }

private:
  static constexpr std::uint64_t second = 1'000'000'000;

  instant begin_;
  std::uint64_t rate_;
};

} // namespace troupe::bench
