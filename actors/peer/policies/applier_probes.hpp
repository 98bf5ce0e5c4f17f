/// \file
/// Finds out whether an applier has finished the work that it does not report.
#pragma once

#include "actors/peer/peer_context.hpp"

#include <optional>

namespace troupe {

/// An applier does not report each query, and knows nothing of its service's own work. A probe queues behind both.
/// Its answer also shows that the earlier reads have left that queue. One probe is open at most.
class applier_probes {
public:
  explicit applier_probes(peer_context& peer) : peer_{peer} {}

  /// Counts this step's requests to the applier. It replaces the reads that exceed the limits with refusals.
  void admit_requests();
  /// Sends a probe if the applier or the service may have work. Call it while no entry waits, and nothing progresses.
  void look();
  void note_answer();

  /// Returns how long the open probe has waited; zero without one.
  [[nodiscard]] duration waited() const { return peer_.now - sent_at_.value_or(peer_.now); }
  /// Returns the last entry that the applier may have to finish before the open probe. Without one, that is any entry.
  [[nodiscard]] log_index last_entry_ahead() const { return sent_at_ ? commit_ : peer_.state.commit; }

private:
  void send();

  peer_context& peer_;
  std::optional<instant> sent_at_;
  log_index commit_; ///< The commit index at that time.
  instant looks_at_{};
  bool has_work_ = false;        ///< The applier has got more than entries since the last probe.
  std::size_t bytes_ahead_ = 0;  ///< Of the reads before the open probe.
  std::size_t bytes_behind_ = 0; ///< Of the reads since the last probe.
};

} // namespace troupe
