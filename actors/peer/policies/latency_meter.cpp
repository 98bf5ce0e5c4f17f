#include "actors/peer/policies/latency_meter.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe {

void latency_meter::note_sync(instant since, instant now) {
  recent_syncs_[syncs_.count() % recent_syncs_.size()] = now - since;
  syncs_.add(now - since);
  synced_at_ = now;
}

void latency_meter::note_log(bool is_leader, log_index last, log_index commit, instant now) {
  const bool has_grown = std::exchange(last_, last) < last;
  if (!is_leader)
    uncommitted_.clear();
  else if (has_grown)
    uncommitted_.emplace_back(last, now);
  for (; !uncommitted_.empty() && uncommitted_.front().first <= commit; uncommitted_.pop_front())
    commits_.add(now - uncommitted_.front().second);
}

void latency_meter::describe(peer_state& state, instant now) const {
  state.sync_times = syncs_;
  state.commit_times = commits_;
  if (syncs_.count() == 0)
    return;
  std::vector<duration> sorted{recent_syncs_.begin(), recent_syncs_.end()};
  sorted.resize(std::min<std::size_t>(sorted.size(), syncs_.count()));
  std::ranges::sort(sorted);
  state.recent_sync = sorted[(sorted.size() - 1) / 2];
  state.since_last_sync = now - synced_at_;
}

} // namespace troupe
