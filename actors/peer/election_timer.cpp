#include "actors/peer/election_timer.hpp"

#include "messages/mutant_names.hpp"

#include <cstdint>

namespace troupe {

// Not std::uniform_int_distribution: its draws differ between standard libraries, and a seed must mean the same
// everywhere. The bias of the remainder is below 2^-30.
void election_timer::wait(instant now, duration least, duration most) {
  const auto spread = static_cast<std::uint64_t>((most - least).count());
  const auto jitter = spread == 0 || TROUPE_MUTANT(equal_timeouts) ? 0 : rng_() % (spread + 1);
  deadline_ = now + least + duration{static_cast<duration::rep>(jitter)};
}

} // namespace troupe
