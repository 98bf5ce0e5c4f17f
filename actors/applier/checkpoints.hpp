/// \file
/// The node's side of a state machine on disk (docs/decisions/0028-state-on-disk.md).
#pragma once

#include "messages/log_offsets.hpp"
#include "messages/node_sessions.hpp"
#include "messages/program_version.hpp"
#include "troupe/state_machine.hpp"

#include <functional>
#include <utility>

namespace troupe {

/// What an applier has besides the state, after the entry `at`.
struct applier_state {
  log_position at;
  versioned_level level = 1;
  session_table sessions = {};
  log_offsets offsets = {};
};

/// Reads a state machine's checkpoint, and decides when it stores the next one.
class checkpoints {
public:
  /// Returns nothing for a state machine in memory. Otherwise restores its agenda.
  /// Throws `std::runtime_error` if the checkpoint is unreadable, or above the level `supported`.
  [[nodiscard]] static std::optional<checkpoints> resume(state_machine& machine, versioned_level supported);

  /// Returns what the state machine had stored at the start.
  [[nodiscard]] const applier_state& start() const { return start_; }

  /// Is called with a committed index, before the state machine's files may move to it. It may be empty.
  using move_listener = std::function<void(log_index)>;
  void set_move_listener(move_listener listener) { before_move_ = std::move(listener); }
  /// Calls that listener. `store` does so itself.
  void announce_move(log_index next) const;

  /// Notes applied entries of that size. Returns whether a checkpoint is due.
  [[nodiscard]] bool note_applied(std::size_t bytes);
  void store(state_machine& machine, const applier_state& present, bool must_sync);

private:
  applier_state start_;
  move_listener before_move_;
  std::size_t stored_bytes_ = 0;  ///< The size of the last checkpoint.
  std::size_t applied_bytes_ = 0; ///< The entries applied since that checkpoint.
};

} // namespace troupe
