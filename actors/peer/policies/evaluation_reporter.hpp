/// \file
/// Decides when a leader reports a long evaluation. See docs/decisions/0024-scripts.md.
#pragma once

#include "actors/peer/raft_state.hpp"
#include "messages/evaluation_report.hpp"

#include <optional>

namespace troupe {

/// An evaluation is long from its first `interval` on. Its reports end when the leader has applied its result.
/// A result in pieces counts from the beginning of its evaluation, however short that was.
class evaluation_reporter {
public:
  explicit evaluation_reporter(const raft_state& peer) : peer_{peer} {}

  /// Called when a block goes to the applier.
  void begin(instant now);
  /// Called when the applier has answered.
  void note_result(bool has_pieces, instant now);
  /// Called when the whole result is in the log, or was dropped.
  void note_appended();
  /// Called when the present evaluation was killed.
  void note_kill() { report_.is_killed = is_urgent_ = true; }
  /// Called when the peer stops leading.
  void cancel() { since_.reset(); }

  /// Returns the report that is due, if any. `phase` is that of the applier; `ended` ends the reports.
  [[nodiscard]] std::optional<evaluation_report> step(evaluation_phase phase, instant now);
  [[nodiscard]] instant deadline() const { return since_ ? due_ : instant::max(); }

  /// Returns whether a reported evaluation has not ended. The next one waits, because its log time would grow old.
  [[nodiscard]] bool is_reporting() const { return since_ && is_reported_; }
  [[nodiscard]] bool is_reporting(const evaluation_report& of) const {
    return is_reporting() && report_.is_of_same(of);
  }
  /// Returns how long a block has waited since `held_at`. One long evaluation does not count.
  [[nodiscard]] duration waited(instant held_at, instant now);

private:
  struct period {
    instant began;
    instant ended;
    /// Returns how much of the period lies after `from`.
    [[nodiscard]] duration since(instant from) const;
  };

  [[nodiscard]] duration interval() const;
  [[nodiscard]] bool is_stalled(instant now);

  const raft_state& peer_;
  std::optional<instant> since_;
  instant due_;
  evaluation_report report_;
  bool is_open_ = false; ///< The applier has a block.
  bool is_reported_ = false;
  bool is_urgent_ = false;
  bool is_appending_ = false; ///< A long result has not wholly entered the log.
  log_index awaited_;         ///< The last entry of a long result that is in the log.
  log_index commit_;          ///< The commit index, as last seen.
  instant progressed_at_;     ///< When `commit_` was first seen.
  period last_;               ///< The last evaluation that was reported.
  period excused_;            ///< The evaluation that has delayed the first held block longest.
};

} // namespace troupe
