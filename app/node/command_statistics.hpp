/// \file
/// How often commands are called and how long they take, for INFO and LATENCY HISTOGRAM.
#pragma once

#include "app/health/hold.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

/// Counts calls by duration, in eight buckets per doubling. A reported time is at most an eighth too long.
class latency_histogram {
public:
  void add(std::uint64_t microseconds);
  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// Returns the microseconds that `percent` of the calls have not exceeded.
  [[nodiscard]] std::uint64_t percentile(double percent) const;
  /// Returns cumulative counts of the calls that took up to 1, 2, 4, ... microseconds. Omits steps that add no call.
  [[nodiscard]] std::vector<std::pair<std::uint64_t, std::uint64_t>> doublings() const;

private:
  static constexpr std::size_t steps = 8;
  static constexpr std::size_t most_doublings = 36;
  [[nodiscard]] static std::size_t place_of(std::uint64_t microseconds);
  [[nodiscard]] static std::uint64_t end_of(std::size_t place);

  std::uint64_t count_ = 0;
  std::array<std::uint32_t, steps * most_doublings> counts_{};
};

/// The statistics of one command.
struct command_count {
  std::uint64_t calls = 0;
  std::uint64_t microseconds = 0;
  std::uint64_t rejected = 0; ///< Calls refused before execution.
  std::uint64_t failed = 0;   ///< Calls that failed during execution.
  std::unique_ptr<latency_histogram> latency;
};

/// A node's command statistics since its start or CONFIG RESETSTAT. Commands are indexed by number, not by name.
class command_statistics {
public:
  explicit command_statistics(std::size_t commands) : counts_(commands) {}

  /// Counts a call whose reply took `microseconds`.
  void answered(std::size_t command, std::uint64_t microseconds, bool has_failed, bool is_tracked) {
    auto& one = counts_[command];
    ++one.calls;
    one.microseconds += microseconds;
    one.failed += has_failed ? 1 : 0;
    ++total_calls_;
    if (!is_tracked)
      return;
    if (!one.latency)
      one.latency = std::make_unique<latency_histogram>();
    one.latency->add(microseconds);
  }
  void rejected(std::size_t command) { ++counts_[command].rejected; }
  /// Counts an error reply. `text` may include or omit the leading `-`.
  void error(std::string_view text);
  /// Notes why a command was refused, for the node's health report.
  void refused(hold_cause cause) { refusals_.add(cause); }
  /// Returns the causes since the last call.
  [[nodiscard]] hold_causes take_refusals() { return std::exchange(refusals_, {}); }

  [[nodiscard]] const std::vector<command_count>& counts() const { return counts_; }
  [[nodiscard]] const std::map<std::string, std::uint64_t, std::less<>>& errors() const { return errors_; }
  [[nodiscard]] std::uint64_t total_calls() const { return total_calls_; }
  [[nodiscard]] std::uint64_t total_errors() const { return total_errors_; }

  /// Returns the rate between the last two calls of `look`.
  [[nodiscard]] std::uint64_t calls_per_second() const { return rate_; }
  /// Updates `calls_per_second`. `now` is in microseconds and never goes back.
  void look(std::uint64_t now);

  void reset();

private:
  std::vector<command_count> counts_;
  std::map<std::string, std::uint64_t, std::less<>> errors_; ///< Counts by error code.
  hold_causes refusals_;
  std::uint64_t total_calls_ = 0;
  std::uint64_t total_errors_ = 0;
  std::uint64_t looked_at_ = 0;
  std::uint64_t calls_then_ = 0;
  std::uint64_t rate_ = 0;
};

} // namespace troupe::resp
