/// \file
/// When an election is due.
#pragma once

#include "troupe/peer_options.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <random>

namespace troupe {

/// Draws each election timeout uniformly from [min, max], from a seed, so that split votes are rare (paper §5.2). Only
/// the first one after a start is shorter.
class election_timer {
public:
  election_timer(const timing& times, std::uint64_t seed) : times_{times}, rng_{seed} {}

  /// Begins a new wait.
  void restart(instant now) { wait(now, times_.election_timeout_min, times_.election_timeout_max); }

  /// Begins the first wait after a start: from half of min to min. If all nodes have just started nobody leads, and
  /// clients wait. A running leader is usually heard sooner. If not, those who hear it grant no pre-vote.
  void begin(instant now) { wait(now, times_.election_timeout_min / 2, times_.election_timeout_min); }

  /// Ends the present wait at `at`, if that is sooner.
  void hasten(instant at) { deadline_ = std::min(deadline_, at); }

  /// The process has paused for so long.
  void postpone(duration by) {
    deadline_ += by;
    if (vote_pending_since_)
      *vote_pending_since_ += by;
  }

  /// Notes that the peer's term or vote awaits its disk.
  void note_vote_pending(instant now) { vote_pending_since_ = vote_pending_since_.value_or(now); }
  /// Notes that both are durable. After a slow write, a peer without a leader begins a longer wait.
  void note_vote_durable(instant now, bool has_leader);

  /// Begins a wait of random length, after a voter has answered so late. See `candidate::part_from_rivals`.
  void scatter(instant now, duration late) { wait(now, {}, std::min(late, 10 * times_.election_timeout_min)); }

  [[nodiscard]] instant deadline() const { return deadline_; }

  /// A number nobody else is likely to draw: names vote rounds apart across restarts.
  [[nodiscard]] std::uint64_t draw() { return rng_(); }

private:
  void wait(instant now, duration least, duration most);

  timing times_;
  std::mt19937_64 rng_;
  instant deadline_{};
  std::optional<instant> vote_pending_since_;
};

} // namespace troupe
