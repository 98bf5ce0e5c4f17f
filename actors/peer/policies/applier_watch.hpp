/// \file
/// Notices an applier that is stuck, or far behind a follower's. See docs/decisions/0047-slow-parts.md.
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/peer/policies/applier_probes.hpp"
#include "actors/peer/policies/handover_backoff.hpp"
#include "actors/support/log_throttle.hpp"

#include <map>
#include <optional>

namespace troupe {

/// An applier is stuck if it has work, and has finished nothing for a while. Any peer warns of that.
/// A leader also hands over to a voter that would serve better.
class applier_watch {
public:
  /// Both rules wait so many minimum election timeouts.
  static constexpr int patience = 10;

  explicit applier_watch(peer_context& peer) : peer_{peer} {}

  /// Returns the handover that is due, if any. Call it whenever the peer's timer fires, which is `late` this time.
  /// An applier that `is_evaluating` is exempt, because `evaluations` watches it.
  [[nodiscard]] std::optional<raft_event::yield> tick(bool is_evaluating, duration late);
  /// Returns whether the leader is to append a no-op after `tick`. Followers that apply it show that they are better.
  [[nodiscard]] bool needs_no_op() const;
  void handle(const applier_progress& report);
  /// Returns whether the applier has finished entries that neither `applied` nor the last `tick` has shown.
  [[nodiscard]] bool has_finished_more() const;
  /// Call it at the end of each step.
  void admit_requests() { probes_.admit_requests(); }

private:
  /// An index that a follower has applied and this leader has not, and when that was first seen.
  struct head_start {
    log_index index;
    instant since;
  };

  [[nodiscard]] duration stalled_for() const;
  [[nodiscard]] bool is_only_probe_overdue(duration limit) const;
  void warn_if_stalled();
  [[nodiscard]] std::optional<raft_event::yield> compare_with_followers();
  [[nodiscard]] duration timeout() const { return patience * peer_.state.options.times.election_timeout_min; }

  peer_context& peer_;
  log_index applied_;                 ///< As last seen.
  log_index finished_;                ///< Likewise.
  instant progressed_at_ = peer_.now; ///< When the applier was last seen to finish anything.
  applier_probes probes_{peer_};
  log_throttle warnings_;
  std::map<peer_id, head_start> ahead_;
  handover_backoff handovers_; ///< It outlasts terms, because queries or a snapshot can slow each new leader.
};

} // namespace troupe
