/// \file
/// Read leases (docs/decisions/0031-read-leases.md): what the leader counts on, and what a follower promises.
#pragma once

#include "actors/support/fifo.hpp"
#include "troupe/peer_options.hpp"

namespace troupe {

/// The time for which a leader answers reads without a round. All its instants are of `peer_options::lease_clock`.
///
/// A lease is requested with a read round. It counts from the opening of that round, before any follower's promise.
///
/// For example, the leader opens a round at 0 ms, and asks for 20 ms. A follower receives it at 2 ms, and refuses
/// votes until 22 ms. The leader uses the lease only until 15 ms: the last quarter is the margin for clock drift.
class read_lease {
public:
  /// A `length` of zero turns leases off.
  explicit read_lease(duration length) : length_{std::min(length, longest_read_lease)} {}

  [[nodiscard]] bool is_enabled() const { return length_ > duration::zero(); }
  [[nodiscard]] bool holds(instant now) const;
  /// Returns whether half of the newest requested lease is over.
  [[nodiscard]] bool is_renewal_due(instant now) const { return now >= newest_.opened_at + usable() / 2; }
  /// Returns the length that the requests of `round` name. Zero: they ask for no lease.
  [[nodiscard]] duration length_for(std::uint64_t round) const { return round == newest_.round ? length_ : duration{}; }
  [[nodiscard]] bool is_granted_by(duration promised) const { return is_enabled() && promised >= length_; }
  [[nodiscard]] bool awaits_promises() const { return !requested_.empty(); }

  /// Notes that `round` opens at `now`, and requests a lease.
  void request(std::uint64_t round, instant now);
  /// Extends the lease, after a quorum of voters has promised in `round` or later.
  void grant(std::uint64_t round);
  /// Ends the lease. Promises for the rounds so far count no more.
  void release();
  /// Ends the lease, and prevents all later ones.
  void disable();

private:
  struct requested_lease {
    std::uint64_t round = 0;
    instant opened_at{};
  };

  [[nodiscard]] duration usable() const;

  duration length_;
  fifo<requested_lease> requested_; ///< Not granted yet, and not expired.
  requested_lease newest_;
  instant until_ = instant::min();
};

/// A follower's promise to grant no vote or pre-vote, and not to stand, except in a transfer.
/// It outlasts leaders, terms and roles.
class lease_promise {
public:
  /// Promises `length` from `now`, but no more than the longest lease. Returns what it has promised.
  duration make(duration length, instant now) {
    const auto promised = std::min(length, longest_read_lease);
    until_ = std::max(until_, now + promised);
    return promised;
  }

  [[nodiscard]] bool binds(instant now) const { return now < until_; }
  [[nodiscard]] instant until() const { return until_; }

private:
  instant until_{};
};

} // namespace troupe
