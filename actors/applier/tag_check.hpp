/// \file
/// Finds a pending timer that cannot run, while the other nodes still serve. Later it would stop all of them at once.
#pragma once

#include "troupe/state_machine.hpp"

#include <optional>

namespace troupe {

/// Only a stored state can bring such a timer. Later entries may cancel it, so the verdict waits for all commits.
class tag_check {
public:
  /// See `apply_entries::up_to_date`.
  void set_goal(log_index up_to_date) { goal_ = up_to_date; }
  void note_new_state() { is_suspect_.reset(); }

  /// Returns the tags that are still unknown, once for each new state. `applied` is the last index in that state.
  [[nodiscard]] unknown_tags step(const state_machine& machine, log_index applied) {
    const bool is_due = goal_ != log_index{} && applied >= goal_;
    if (!is_suspect_.value_or(true) || (is_suspect_ && !is_due))
      return {};
    auto found = machine.find_unknown_tags();
    is_suspect_ = !is_due && !(found.of_timers.empty() && found.of_effects.empty());
    return is_due ? found : unknown_tags{};
  }

  [[nodiscard]] bool awaits_goal() const { return is_suspect_.value_or(false) && goal_ == log_index{}; }

private:
  log_index goal_;
  std::optional<bool> is_suspect_; ///< Whether the state had unknown tags. It is unset until the first look.
};

} // namespace troupe
