#include "actors/peer/election_timer.hpp"

#include "messages/mutant_names.hpp"

#include <cstdint>
#include <utility>

namespace troupe {

// An election takes two syncs, one after the other: the candidate's, and the voters'. For example, a candidate's vote
// takes 1.2 s. The voters need as long again, which outlasts a timeout of 1 s. So the candidate waits 1.2 to 6 s more.
// That wide range keeps a rival from starting during those syncs. The cap bounds the wait after a disk has hung.
void election_timer::note_vote_durable(instant now, bool has_leader) {
  const auto since = std::exchange(vote_pending_since_, std::nullopt);
  if (!since || has_leader || now - *since <= times_.election_timeout_min / 2)
    return;
  const auto took = std::min(now - *since, 2 * times_.election_timeout_max);
  wait(now, times_.election_timeout_min + took, times_.election_timeout_max + 5 * took);
}

// Not std::uniform_int_distribution: its draws differ between standard libraries, and a seed must mean the same
// everywhere. The bias of the remainder is below 2^-30.
void election_timer::wait(instant now, duration least, duration most) {
  const auto spread = static_cast<std::uint64_t>((most - least).count());
  const auto jitter = spread == 0 || TROUPE_MUTANT(equal_timeouts) ? 0 : rng_() % (spread + 1);
  deadline_ = now + least + duration{static_cast<duration::rep>(jitter)};
}

} // namespace troupe
