/// \file
/// Decides when the leader writes to the log that memory is full.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resp {

/// While the log says that memory is full, every replica refuses the same commands. The node that leads says so, by its
/// own memory and its own bound; it takes it back when there is room again, so that no refusal outlives its reason.
class memory_watch {
public:
  /// A node with a bound looks so often, and so does one that finds the log saying that memory is full.
  static constexpr auto between_looks = std::chrono::milliseconds{100};
  /// Any other one does so for whoever led before.
  static constexpr auto between_rare_looks = std::chrono::seconds{1};

  /// The node may take up so many bytes; 0: as many as it likes.
  void allow(std::uint64_t most) {
    is_new_ = is_new_ || most != most_;
    most_ = most;
  }
  [[nodiscard]] std::uint64_t most() const { return most_; }
  /// Whether `allow` was given another bound that was not looked at yet.
  [[nodiscard]] bool is_new() const { return is_new_; }

  /// The process takes up `used` bytes, and the log says whether memory is full: what it is to say instead, if it is
  /// wrong. There is room again when a 64th of the bound is free, so that it does not change with each command.
  [[nodiscard]] std::optional<bool> look(std::uint64_t used, bool is_full_in_log) {
    const auto before = is_full(is_full_in_log);
    const auto kept_free = before && !is_new_ ? most_ / 64 : 0;
    is_new_ = false;
    const bool now = most_ != 0 && used > most_ - kept_free;
    return now == before ? std::nullopt : std::optional{now};
  }
  /// An entry with this value is submitted.
  void begin_entry(bool is_full) { submitted_ = is_full; }
  /// That entry was applied or lost.
  void end_entry() { submitted_.reset(); }

  /// Whether commands that take memory would be refused now.
  [[nodiscard]] bool is_full(bool is_full_in_log) const { return submitted_.value_or(is_full_in_log); }

private:
  std::uint64_t most_ = 0;
  bool is_new_ = false;
  std::optional<bool> submitted_;
};

} // namespace troupe::resp
