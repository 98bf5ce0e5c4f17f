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

/// Returns the arguments as SLOWLOG shows them: at most 32, and 128 bytes of each. As in Redis, a suffix reports how
/// much was cut.
[[nodiscard]] std::vector<std::string> shown_arguments(std::span<const std::string_view> arguments);

struct slow_command {
  std::uint64_t id = 0;
  std::int64_t at = 0;           ///< The time of the reply, in seconds since 1970.
  std::int64_t microseconds = 0; ///< From receiving the command to its reply.
  std::string text;    ///< The command as a RESP array. Most entries are dropped unread, so it is parsed late.
  std::string address; ///< The client's address.
  std::string name;    ///< The client's name.
  bool is_cut = false; ///< `text` holds the result of `shown_arguments`, not what the client sent.

  /// Returns the arguments as SLOWLOG shows them.
  [[nodiscard]] std::vector<std::string> arguments() const;
};

class slow_log {
public:
  /// Adds an entry, and drops the oldest entries beyond `most`.
  void add(slow_command one, std::size_t most);
  /// SLOWLOG RESET.
  void clear() { entries_.clear(); }
  /// Returns the entries, newest first.
  [[nodiscard]] const std::deque<slow_command>& entries() const { return entries_; }

private:
  std::deque<slow_command> entries_;
  std::uint64_t next_id_ = 0; ///< Keeps rising after a reset.
};

} // namespace troupe::resp
