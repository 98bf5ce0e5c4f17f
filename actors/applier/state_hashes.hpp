/// \file
/// Finds out whether a replica's state differs from the leader's.
#pragma once

#include "actors/support/fifo.hpp"
#include "messages/application.hpp"
#include "messages/node_sessions.hpp"
#include "troupe/entry.hpp"
#include "troupe/state_machine.hpp"

#include <optional>
#include <utility>

namespace troupe {

/// Every replica hashes its state at each entry of kind `state_hash`. The entry carries an earlier hash of the leader.
///
/// For example, entry 200 carries the leader's hash at entry 100. A replica compares that with its own hash at 100.
/// Then it hashes its state at 200.
class state_hashes {
public:
  /// Makes `execute_due` neither hash the state nor check the leader's hash.
  void ignore() { is_ignored_ = true; }

  /// Keeps an entry of kind `state_hash` for `execute_due`. Its bytes must live until then.
  void set_due(const entry_view& entry) { due_ = entry; }
  [[nodiscard]] bool is_due() const { return due_.has_value(); }

  /// Checks the leader's hash in the due entry, and then hashes the state. `effects_and_timers` may be null.
  /// Throws `std::runtime_error` if the leader's hash differs from this replica's.
  void execute_due(const state_machine& machine, const session_table& sessions, const agenda* effects_and_timers);

  [[nodiscard]] std::optional<hashed_place> newest() const {
    return recent_.empty() ? std::nullopt : std::optional{recent_.back()};
  }
  /// Forgets the hashes, because a snapshot has replaced the state.
  void forget() { recent_.clear(); }

  /// Notes how long the applier's last step took. Only a step that called `execute_due` counts.
  void note_step(duration took) {
    if (std::exchange(was_hashing_, false))
      time_spent_ += took;
  }
  /// Returns the time spent on hashing since the last call.
  [[nodiscard]] duration take_time_spent() { return std::exchange(time_spent_, {}); }

private:
  void compare_with(const hashed_place& of_leader) const;

  fifo<hashed_place> recent_; ///< The newest few hashes. The leader's entry may refer to any of them.
  std::optional<entry_view> due_;
  bool is_ignored_ = false;
  bool was_hashing_ = false; ///< `execute_due` was called since the last `note_step`.
  duration time_spent_{};
};

} // namespace troupe
