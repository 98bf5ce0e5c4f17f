/// \file
/// SLOWLOG: the commands that took long.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// What SLOWLOG shows of the arguments of a command: 32 at most, and 128 bytes of each. What is too long is cut as
/// Redis does it: the last piece tells how much is left out.
[[nodiscard]] std::vector<std::string> shown_arguments(std::span<const std::string_view> arguments);

struct slow_command {
  std::uint64_t id = 0;
  std::int64_t at = 0;                ///< Seconds since 1970, when it was answered.
  std::int64_t microseconds = 0;      ///< From when it was taken to when it was answered.
  std::vector<std::string> arguments; ///< As they are shown.
  std::string address;                ///< Its client's.
  std::string name;                   ///< Its client's.
};

class slow_log {
public:
  /// Keeps it, and drops the oldest ones beyond `most`.
  void add(slow_command one, std::size_t most);
  /// SLOWLOG RESET.
  void clear() { entries_.clear(); }
  /// The newest first.
  [[nodiscard]] const std::deque<slow_command>& entries() const { return entries_; }

private:
  std::deque<slow_command> entries_;
  std::uint64_t next_id_ = 0; ///< Rises over a reset.
};

} // namespace troupe::resp
