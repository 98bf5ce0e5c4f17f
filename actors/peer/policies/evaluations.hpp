/// \file
/// Has the applier evaluate a leader's held blocks, and notices when that never ends.
/// See docs/decisions/0024-scripts.md.
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/peer/policies/evaluation_reporter.hpp"
#include "actors/support/fifo.hpp"

#include <memory>
#include <string>

namespace troupe {

/// One block is with the applier at a time. It outlives the leader's term, because the applier may be stuck in it.
class evaluations {
public:
  /// The leader evaluates nothing while more of its log than this is not with the applier.
  static constexpr std::size_t most_uncommitted_bytes = std::size_t{4} << 20;
  /// How long the applier may stay stuck before the node stops.
  static constexpr auto last_grace = std::chrono::seconds{10};
  /// How long a state machine that uses its `evaluation_watch` may go without a pulse.
  static constexpr auto pulse_timeout = std::chrono::seconds{2};
  /// So many pieces may await a quorum or the leader's disk. One long write would look like a disk that hangs.
  static constexpr std::uint64_t most_open_pieces = 4;
  /// Each intent record takes a commit. After a block has awaited this many, the next record covers all its requests.
  static constexpr std::uint64_t most_single_intents = 16;

  explicit evaluations(peer_context& peer) : peer_{peer} {}

  /// Returns entries that may enter the log now, or sends the first held block to the applier.
  /// The applier has the log up to `fed`. Call this at the end of each step, until it returns nothing.
  [[nodiscard]] std::optional<raft_event::evaluated> advance(log_index fed);
  void handle(evaluation_begun) { began_at_ = peer_.now; }
  void handle(evaluation_labelled event);
  void handle(entries_evaluated result);
  void handle(const kill_evaluation& order);
  /// Returns the report that all nodes are to receive now, if any. Call it at the end of each step, before `advance`.
  [[nodiscard]] std::optional<evaluation_report> take_report();
  [[nodiscard]] instant deadline() const { return reporter_.deadline(); }
  /// The peer's timer has fired `late`. That time does not count, since the applier may have been paused too.
  void tick(duration late);

  /// Returns whether this peer has never evaluated anything, and holds no block. `advance` has nothing to do then.
  [[nodiscard]] bool is_unused() const {
    return term_ == term_number{} && (!peer_.core.is_leader() || peer_.core.leadership()->log().held().empty());
  }
  /// Returns whether the applier has shown no progress for too long, and still works on that request.
  [[nodiscard]] bool is_stuck() const { return is_stuck_; }
  /// Returns whether the applier is evaluating a block. A block that waits in its queue does not count.
  [[nodiscard]] bool is_running() const { return began_at_.has_value(); }

private:
  [[nodiscard]] bool leads() const { return peer_.core.is_leader() && peer_.state.term() == term_; }
  [[nodiscard]] bool skips_applier() const;
  [[nodiscard]] std::optional<raft_event::evaluated> take_result(const leader_log& leading);
  void send(const held_blocks& held, log_index fed, bool is_overdue);
  [[nodiscard]] duration timeout() const;

  peer_context& peer_;
  std::uint64_t epoch_ = 0;
  term_number term_;                        ///< The term of the last block that was sent.
  std::uint64_t number_ = 0;                ///< That block's `evaluate_entries::number`.
  std::optional<std::int64_t> open_time_;   ///< That block's log time, until the applier has answered.
  fifo<raft_event::evaluated> results_;     ///< They wait for room among the uncommitted entries.
  log_index intent_;                        ///< Evaluation waits until this intent record is committed.
  log_index awaited_;                       ///< Evaluation waits until this entry is applied.
  std::shared_ptr<evaluation_watch> watch_; ///< Of the open block; may be null.
  std::uint64_t progress_ = 0;              ///< As last seen there.
  std::string label_;                       ///< The open block's newest label.
  std::optional<instant> began_at_;         ///< When the block began, or last showed progress.
  evaluation_reporter reporter_{peer_.state};
  bool is_stuck_ = false;
  bool is_withdrawn_ = false; ///< The open block has entered the log unevaluated, so its result is void.
};

} // namespace troupe
