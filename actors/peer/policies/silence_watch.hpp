/// \file
/// How a leader finds the silent nodes that end monitors (docs/decisions/0044-monitors.md).
#pragma once

#include "actors/peer/peer_context.hpp"
#include "troupe/monitors.hpp"

#include <map>
#include <vector>

namespace troupe {

/// Only silence that this leader has witnessed counts. So neither an outage nor its own pause ends a monitor.
class silence_watch {
public:
  /// `shortest` is that of `monitor_table`, and `peer` must lead. Returns a notice for each node that is overdue.
  [[nodiscard]] std::vector<down_notice> step(const std::map<peer_id, std::int64_t>& shortest,
                                              const peer_context& peer);

private:
  std::map<peer_id, instant> contacts_; ///< In awake time.
};

} // namespace troupe
