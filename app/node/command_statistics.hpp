/// \file
/// How often commands are called, and how long they take: what INFO and LATENCY HISTOGRAM tell.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// How many calls took how long. Eight steps for each doubling: what it tells is at most an eighth too long.
class latency_histogram {
public:
  void add(std::uint64_t microseconds);
  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// The time that `percent` of the calls have not exceeded.
  [[nodiscard]] std::uint64_t percentile(double percent) const;
  /// Calls that took up to 1, 2, 4, ... microseconds, each with those before it; steps that add none are left out.
  [[nodiscard]] std::vector<std::pair<std::uint64_t, std::uint64_t>> doublings() const;

private:
  static constexpr std::size_t steps = 8;
  static constexpr std::size_t most_doublings = 36;
  [[nodiscard]] static std::size_t place_of(std::uint64_t microseconds);
  [[nodiscard]] static std::uint64_t end_of(std::size_t place);

  std::uint64_t count_ = 0;
  std::array<std::uint32_t, steps * most_doublings> counts_{};
};

/// What is known of one command.
struct command_count {
  std::uint64_t calls = 0;
  std::uint64_t microseconds = 0;
  std::uint64_t rejected = 0; ///< Before they were carried out.
  std::uint64_t failed = 0;   ///< While they were.
  std::unique_ptr<latency_histogram> latency;
};

/// The commands of a node since it began, or since CONFIG RESETSTAT. Commands are counted by number, not by name.
class command_statistics {
public:
  explicit command_statistics(std::size_t commands) : counts_(commands) {}

  /// A command was answered after that time.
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
  /// A client was told an error: `-ERR ...`, or without the first byte.
  void error(std::string_view text);

  [[nodiscard]] const std::vector<command_count>& counts() const { return counts_; }
  [[nodiscard]] const std::map<std::string, std::uint64_t, std::less<>>& errors() const { return errors_; }
  [[nodiscard]] std::uint64_t total_calls() const { return total_calls_; }
  [[nodiscard]] std::uint64_t total_errors() const { return total_errors_; }

  /// Calls per second, between the last two looks.
  [[nodiscard]] std::uint64_t calls_per_second() const { return rate_; }
  /// Looks how many calls there were since the last time. `now` is in microseconds and never goes back.
  void look(std::uint64_t now);

  /// Begins anew.
  void reset();

private:
  std::vector<command_count> counts_;
  std::map<std::string, std::uint64_t, std::less<>> errors_; ///< By their code words.
  std::uint64_t total_calls_ = 0;
  std::uint64_t total_errors_ = 0;
  std::uint64_t looked_at_ = 0;
  std::uint64_t calls_then_ = 0;
  std::uint64_t rate_ = 0;
};

} // namespace troupe::resp
