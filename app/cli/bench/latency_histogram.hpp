/// \file
/// How long requests took, in bounded memory. No clock.
#pragma once

#include "troupe/types.hpp"

#include <array>
#include <cstddef>
#include <cstdint>

namespace troupe::bench {

/// Counts latencies in ranges, whose ends differ by less than 1 %: 57 KiB, however many there are and however long.
class latency_histogram {
public:
  /// A latency below zero counts as none.
  void add(duration latency, std::uint64_t times = 1);
  void add(const latency_histogram& other);
  void clear() { *this = {}; }

  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// The latency that so many of a million requests did not exceed: 500'000 asks for the median. It is the upper end of
  /// its range, so at most 1 % too long, and never longer than `longest`. Zero if there are none.
  [[nodiscard]] duration at(std::uint64_t of_a_million) const;
  [[nodiscard]] duration longest() const { return duration{static_cast<duration::rep>(longest_)}; }
  [[nodiscard]] duration mean() const;

private:
  /// Each power of two is cut into so many ranges.
  static constexpr std::size_t cuts = 128;
  static constexpr std::size_t ranges = 57 * cuts;

  [[nodiscard]] static std::size_t range_of(std::uint64_t nanoseconds);
  [[nodiscard]] static std::uint64_t end_of(std::size_t range);

  std::array<std::uint64_t, ranges> counts_{};
  std::uint64_t count_ = 0;
  std::uint64_t longest_ = 0;
  double sum_ = 0;
};

} // namespace troupe::bench
