/// \file
/// Finds the followers of a data group that lag. A follower cannot tell: it knows no commit beyond its own log.
#pragma once

#include "troupe/client_messages.hpp"

#include <set>

namespace troupe::sharding {

class lag_watch {
public:
  static constexpr auto period = std::chrono::seconds{5};

  /// Returns the followers that lack an entry which was committed at least `period` ago.
  [[nodiscard]] std::set<peer_id> step(const peer_state& replica, instant now) {
    if (now >= marked_at_ + period) {
      overdue_ = std::exchange(marked_, replica.commit);
      marked_at_ = now;
    }
    std::set<peer_id> lagging;
    for (const auto& each : replica.followers)
      if (each.match < overdue_)
        lagging.insert(each.id);
    return lagging;
  }

private:
  log_index overdue_;
  log_index marked_;
  instant marked_at_ = instant::min();
};

} // namespace troupe::sharding
