#include "actors/shards/group/leadership.hpp"

#include <algorithm>

namespace troupe::sharding {

// Entries differ in cost, so no fixed number of them is few. A tenth of the last second's is about 100 ms of work.
void readiness::step(const peer_state& replica, const timing& times) {
  constexpr auto syncs_count_for = std::chrono::seconds{10};
  const bool knows_commit = replica.leader_heard_ago.value_or(duration::max()) < times.election_timeout_max;
  const bool is_second_behind = commit_ && replica.applied < *commit_;
  const auto applied = replica.applied.value();
  const auto few = commit_ && !is_second_behind ? (applied - std::min(applied, applied_.value())) / 10 : 0;
  can_serve_ = knows_commit && replica.has_say && !replica.is_disk_full && applied + few >= replica.commit.value();
  has_caught_up_ = has_caught_up_ || can_serve_;
  is_replaying_ = is_second_behind && !has_caught_up_;
  const auto recent_sync = replica.since_last_sync < syncs_count_for ? replica.recent_sync : duration::zero();
  has_quick_syncs_ = std::max(recent_sync, replica.sync_pending_for) < times.election_timeout_min / 4;
  if (knows_commit)
    commit_ = replica.commit;
  applied_ = replica.applied;
}

} // namespace troupe::sharding
