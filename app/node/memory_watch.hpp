/// \file
/// Decides when the leader writes to the log that memory is full.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resp {

/// While the log marks memory as full, every replica refuses the same commands. The leader sets the mark by its own
/// memory and limit. It clears the mark when there is room again, so that no refusal outlives its reason.
class memory_watch {
public:
  /// The interval between checks if the node has a limit, or if the log marks memory as full.
  static constexpr auto between_looks = std::chrono::milliseconds{100};
  /// The interval on all other nodes. They check for a mark that an earlier leader has left.
  static constexpr auto between_rare_looks = std::chrono::seconds{1};

  /// Sets the node's memory limit in bytes; 0: no limit.
  void allow(std::uint64_t most) {
    is_new_ = is_new_ || most != most_;
    most_ = most;
  }
  [[nodiscard]] std::uint64_t most() const { return most_; }
  /// Returns whether the limit has changed since the last `look`.
  [[nodiscard]] bool is_new() const { return is_new_; }

  /// Returns the new mark for the log if `used` bytes contradict the current mark. Memory stops being full only when a
  /// 64th of the limit is free. Otherwise the mark could flip with each command.
  [[nodiscard]] std::optional<bool> look(std::uint64_t used, bool is_full_in_log) {
    const auto before = is_full(is_full_in_log);
    const auto kept_free = before && !is_new_ ? most_ / 64 : 0;
    is_new_ = false;
    const bool now = most_ != 0 && used > most_ - kept_free;
    return now == before ? std::nullopt : std::optional{now};
  }
  /// Call when an entry with this mark is submitted.
  void begin_entry(bool is_full) { submitted_ = is_full; }
  /// Call when that entry was applied or lost.
  void end_entry() { submitted_.reset(); }

  /// Returns whether commands that take memory would be refused now.
  [[nodiscard]] bool is_full(bool is_full_in_log) const { return submitted_.value_or(is_full_in_log); }

private:
  std::uint64_t most_ = 0;
  bool is_new_ = false;
  std::optional<bool> submitted_;
};

} // namespace troupe::resp
