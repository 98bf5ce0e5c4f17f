#include "actors/peer/read_lease.hpp"

#include "messages/mutant_names.hpp"

namespace troupe {

// The last quarter is the margin for drift: a follower's clock may run a third faster than the leader's.
duration read_lease::usable() const {
  return TROUPE_MUTANT(lease_ignores_drift) ? length_ : length_ - length_ / 4;
}

bool read_lease::holds(instant now) const {
  return (TROUPE_MUTANT(lease_checked_early) ? newest_.opened_at : now) < until_;
}

void read_lease::request(std::uint64_t round, instant now) {
  while (!requested_.empty() && requested_.front().opened_at + usable() <= now)
    requested_.pop_front();
  newest_ = requested_.emplace_back(requested_lease{round, now});
}

void read_lease::grant(std::uint64_t round) {
  for (; !requested_.empty() && requested_.front().round <= round; requested_.pop_front())
    until_ = (TROUPE_MUTANT(lease_starts_late) ? newest_ : requested_.front()).opened_at + usable();
}

void read_lease::release() {
  requested_.clear();
  newest_ = {};
  until_ = instant::min();
}

void read_lease::disable() {
  release();
  length_ = {};
}

} // namespace troupe
