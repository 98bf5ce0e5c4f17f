/// \file
/// The one time after which a part counts as hung, and the one comparison of lags. See README.md.
#pragma once

#include "messages/mutant_names.hpp"
#include "troupe/peer_options.hpp"

#include <algorithm>
#include <chrono>

namespace troupe {

/// Returns how long work may wait before that counts as a hang: 5 s by default.
/// A program that allows its commands 60 s has stated what a hang is.
[[nodiscard]] inline duration patience(const peer_options& options) {
  const auto least = 10 * options.times.election_timeout_min;
  if (TROUPE_MUTANT(patience_ignores_deadline))
    return least;
  return std::max<duration>(least, std::min<duration>(options.client_deadline, std::chrono::seconds{60}));
}

/// Returns whether a member with `lag` is far behind one with `other`. A lag may be `duration::max()`.
/// For example, a lag of 20 s is far behind one of 1 s, and not behind one of 15 s.
[[nodiscard]] inline bool is_far_behind(duration lag, duration other, const peer_options& options) {
  return lag > patience(options) && (lag / 2 > other || TROUPE_MUTANT(lag_is_absolute));
}

} // namespace troupe
