#include "actors/peer/policies/client_silences.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>

namespace troupe {

void client_silences::set_due(std::uint64_t session, watched& own, instant due) {
  by_due_.erase({std::exchange(own.due, due), session});
  by_due_.emplace(due, session);
}

// A leader that is cut off receives no signs, and leads for one more election timeout.
void client_silences::handle(const monitor_table::session_changes& changes, instant now) {
  const auto least = 2 * signs_of_life::interval + options_.times.election_timeout_max;
  if (changes.is_whole) {
    all_.clear();
    by_due_.clear();
  }
  for (const auto& [session, shortest] : changes.silences)
    if (shortest) {
      auto& own = all_[session];
      own.allowed = std::max<duration>(std::chrono::microseconds{*shortest}, least);
      own.contact = now;
      set_due(session, own, now + own.allowed);
    } else if (const auto ended = all_.extract(session)) {
      by_due_.erase({ended.mapped().due, session});
    }
}

void client_silences::handle(const signs_of_life& signs, instant now) {
  for (const auto session : signs.sessions)
    if (const auto found = all_.find(session); found != all_.end() && !TROUPE_MUTANT(ignores_signs_of_life)) {
      found->second.contact = now;
      set_due(session, found->second, now + found->second.allowed);
    }
}

void client_silences::restart(instant now) {
  if (!TROUPE_MUTANT(silence_outlasts_leader))
    since_ = now;
}

std::vector<down_notice> client_silences::take_overdue(instant now) {
  constexpr int most_looks = 1024;
  std::vector<down_notice> overdue;
  for (int looks = 0; looks < most_looks && !by_due_.empty() && by_due_.begin()->first <= now; ++looks) {
    const auto session = by_due_.begin()->second;
    auto& own = all_.at(session);
    const auto silence = now - std::max(own.contact, since_);
    if (silence >= own.allowed)
      overdue.push_back({down_reason::node_silent, {nobody, session}, silence / std::chrono::microseconds{1}});
    set_due(session, own, now + (silence < own.allowed ? own.allowed - silence : options_.times.election_timeout_min));
  }
  return overdue;
}

} // namespace troupe
