#include "app/cli/bench/latency_histogram.hpp"

#include <algorithm>
#include <bit>

namespace troupe::bench {

std::size_t latency_histogram::range_of(std::uint64_t nanoseconds) {
  if (nanoseconds < cuts)
    return nanoseconds;
  // The leading bit and the seven behind it tell the range.
  const auto shift = static_cast<std::size_t>(std::bit_width(nanoseconds) - std::bit_width(cuts));
  return shift * cuts + (nanoseconds >> shift);
}

std::uint64_t latency_histogram::end_of(std::size_t range) {
  if (range < cuts)
    return range;
  const auto shift = range / cuts - 1;
  return ((range - shift * cuts + 1) << shift) - 1;
}

void latency_histogram::add(duration latency, std::uint64_t times) {
  const auto nanoseconds = static_cast<std::uint64_t>(std::max<duration::rep>(0, latency.count()));
  counts_[range_of(nanoseconds)] += times;
  count_ += times;
  longest_ = std::max(longest_, nanoseconds);
  sum_ += static_cast<double>(nanoseconds) * static_cast<double>(times);
}

void latency_histogram::add(const latency_histogram& other) {
  for (std::size_t i = 0; i < ranges; ++i)
    counts_[i] += other.counts_[i];
  count_ += other.count_;
  longest_ = std::max(longest_, other.longest_);
  sum_ += other.sum_;
}

duration latency_histogram::at(std::uint64_t of_a_million) const {
  constexpr std::uint64_t million = 1'000'000;
  // Rounded up, in two steps: the product of both numbers may not fit.
  const auto whole = count_ / million * of_a_million;
  const auto rank = std::max<std::uint64_t>(1, whole + (count_ % million * of_a_million + million - 1) / million);
  std::uint64_t passed = 0;
  for (std::size_t i = 0; i < ranges; ++i) {
    passed += counts_[i];
    if (passed >= rank)
      return duration{static_cast<duration::rep>(std::min(end_of(i), longest_))};
  }
  return longest();
}

duration latency_histogram::mean() const {
  return duration{count_ == 0 ? 0 : static_cast<duration::rep>(sum_ / static_cast<double>(count_))};
}

} // namespace troupe::bench
