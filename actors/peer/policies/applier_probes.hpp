/// \file
/// Finds out whether an applier has finished the work that it does not report. See docs/decisions/0047-slow-parts.md.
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

private:
  void send();

  peer_context& peer_;
  std::optional<instant> sent_at_;
  instant looks_at_{};
  bool has_work_ = false;        ///< The applier has got more than entries since the last probe.
  std::size_t bytes_ahead_ = 0;  ///< Of the reads before the open probe.
  std::size_t bytes_behind_ = 0; ///< Of the reads since the last probe.
};

} // namespace troupe
