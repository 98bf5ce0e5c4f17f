/// \file
/// Has the applier evaluate a leader's held blocks, and notices when that never ends.
/// See docs/decisions/0024-scripts.md.
#pragma once

#include "actors/peer/peer_context.hpp"

namespace troupe {

/// One block is with the applier at a time. It outlives the leader's term, because the applier may be stuck in it.
class evaluations {
public:
  /// The leader evaluates nothing while more of its log than this is not with the applier.
  static constexpr std::size_t most_uncommitted_bytes = std::size_t{4} << 20;
  /// How long the applier may stay stuck before the node stops.
  static constexpr auto last_grace = std::chrono::seconds{10};

  explicit evaluations(peer_context& peer) : peer_{peer} {}

  /// Returns entries that may enter the log now, or sends the first held block to the applier. That has been given the
  /// log up to `fed`. Call it at the end of each step, until it returns nothing.
  [[nodiscard]] std::optional<raft_event::evaluated> advance(log_index fed);
  void handle(evaluation_begun) { began_at_ = peer_.now; }
  void handle(entries_evaluated result);
  /// The peer's timer has fired `late`. That time does not count, since the applier may have been paused too.
  void tick(duration late);

  /// Returns whether the applier has taken twice the limit for one request, and still works on it.
  [[nodiscard]] bool is_stuck() const { return is_stuck_; }

private:
  void send(const held_blocks& held, log_index fed);

  peer_context& peer_;
  std::uint64_t epoch_ = 0;
  term_number term_;                            ///< Of the last block that was sent,
  std::optional<std::int64_t> open_time_;       ///< and its log time, until the applier has answered.
  std::optional<raft_event::evaluated> result_; ///< It waits for room among the uncommitted entries.
  std::optional<instant> began_at_;
  bool is_stuck_ = false;
};

} // namespace troupe
