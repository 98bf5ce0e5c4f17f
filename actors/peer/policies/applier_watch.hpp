/// \file
/// Notices an applier that hangs, or is far behind a follower's. See rules 1 and 2 in README.md.
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/peer/policies/applier_probes.hpp"
#include "actors/support/log_throttle.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace troupe {

/// An applier hangs if it has work, and has finished nothing for the `patience`. Any peer warns of that.
/// A leader also hands over to a voter that would serve better.
class applier_watch {
public:
  explicit applier_watch(peer_context& peer) : peer_{peer} {}

  /// Returns a voter that would serve better than this leader, or `nobody`.
  /// Call it whenever the peer's timer fires, and whenever it `is_due`. That timer is `late` this time.
  /// An applier that `is_evaluating` is exempt, because `evaluations` watches it.
  [[nodiscard]] peer_id tick(bool is_evaluating, duration late);
  /// A follower's timer fires rarely. But a follower must report a hang about as soon as the leader notices its own.
  [[nodiscard]] bool is_due() const { return peer_.now >= ticked_at_ + peer_.state.options.times.heartbeat; }
  void handle(const applier_progress& report);
  /// Returns whether the applier has finished entries that neither `applied` nor the last `tick` has shown.
  [[nodiscard]] bool has_finished_more() const;
  /// Returns how long the oldest entry, or else the probe, has waited for the applier.
  [[nodiscard]] duration waited() const { return std::max(peer_.state.backlog.waited(peer_.now), probes_.waited()); }
  /// Call it at the end of each step.
  void admit_requests() { probes_.admit_requests(); }

private:
  /// An index that a follower has applied and this leader has not, and when that was first seen.
  struct head_start {
    log_index index;
    instant since;
  };

  [[nodiscard]] duration stalled_for() const;
  void warn_of_hang();
  [[nodiscard]] peer_id better_voter();

  peer_context& peer_;
  log_index applied_;                 ///< As last seen.
  log_index finished_;                ///< Likewise.
  instant progressed_at_ = peer_.now; ///< When the applier was last seen to finish anything.
  instant ticked_at_ = peer_.now;
  applier_probes probes_{peer_};
  log_throttle warnings_;
  std::map<peer_id, head_start> ahead_;
  std::optional<instant> outdone_since_; ///< Since then the probe is overdue, and some voter is better.
};

} // namespace troupe
