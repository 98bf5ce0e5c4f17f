/// \file
/// Detects a dead leader, so that a follower can start an election before its election timeout.
#pragma once

#include "messages/mutant_names.hpp"
#include "messages/sighting.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

namespace troupe {

/// Judges the leader by what the node's links have seen of its process.
///
/// The leader counts as dead in two cases:
///
/// * It has closed both links, and a new connection is refused, or takes a heartbeat longer than usual.
/// * Its node has restarted. A node always starts as a follower.
///
/// One closed link proves nothing. Mere silence is left to the election timeout.
class leader_watch {
public:
  /// The gap between two candidates' starts, and between retries of a refused request.
  static constexpr duration pace = std::chrono::milliseconds{20};

  explicit leader_watch(duration heartbeat) : heartbeat_{heartbeat} {}

  /// Watches the present process of `leader`. `turn` voters may start an election before this peer.
  void follow(peer_id leader, unsigned turn) {
    leader_ = leader;
    turn_ = turn;
    led_in_ = seen_[leader].boot;
    stands_aside_ = false;
  }

  void note(const link_sighting& seen, instant now) {
    auto& known = seen_[seen.peer];
    switch (seen.what) {
    case link_sight::outward_open: known.outward_closed = known.refused = std::nullopt; break;
    case link_sight::outward_closed: known.outward_closed = now; break;
    case link_sight::inward_open: known.inward_closed = std::nullopt; break;
    case link_sight::inward_closed: known.inward_closed = now; break;
    case link_sight::refused: known.refused = now; break;
    }
    if (seen.what == link_sight::outward_open)
      known.dial_time = std::min(seen.dial_time, known.dial_time.value_or(duration::max()));
    if (seen.boot > known.boot) {
      known.boot = seen.boot;
      known.started = now;
    }
  }

  /// Defers this peer's election for a candidate that it would vote for.
  void let_run(instant now) { asked_ = now; }
  /// Gives up the early election, because this peer cannot lead now.
  void stand_aside() { stands_aside_ = true; }

  [[nodiscard]] bool is_dead(instant now) const {
    if (TROUPE_MUTANT(no_stickiness_after_failover) && std::any_of(seen_.begin(), seen_.end(), [&](const auto& each) {
          return now >= closed_for_good(each.second);
        }))
      return true;
    return now >= died_at();
  }

  /// Returns when this peer requests pre-votes; never, unless the leader is known to be dead.
  /// The first voter begins no sooner than `earliest`.
  [[nodiscard]] instant runs_at(instant earliest = instant::min()) const {
    const auto died = std::max(died_at(), earliest);
    if (died == instant::max() || stands_aside_)
      return instant::max();
    const auto mine = died + turn_ * pace;
    return turn_ > 0 && asked_ ? std::max(mine, *asked_ + (turn_ + 1) * pace) : mine;
  }

private:
  /// What the links have observed of one member's process, and since when.
  struct process {
    std::optional<instant> outward_closed;
    std::optional<instant> inward_closed;
    std::optional<instant> refused;    ///< Since the outward link was open last.
    std::uint64_t boot = 0;            ///< 0: not known yet.
    instant started{};                 ///< When that boot was seen first.
    std::optional<duration> dial_time; ///< The shortest time in which an outward link has opened.
  };

  [[nodiscard]] instant died_at() const {
    const auto known = seen_.find(leader_);
    if (leader_ == nobody || known == seen_.end())
      return instant::max();
    const auto& [id, process] = *known;
    const bool is_another = led_in_ != 0 && process.boot > led_in_;
    return std::min(is_another ? process.started : instant::max(), closed_for_good(process));
  }

  [[nodiscard]] instant closed_for_good(const process& known) const {
    const auto& [outward, inward, refused, boot, started, dial_time] = known;
    if (TROUPE_MUTANT(closed_link_means_death) && (outward || inward))
      return std::max(outward.value_or(instant::min()), inward.value_or(instant::min()));
    if (!outward || !inward)
      return instant::max();
    const auto closed = std::max(*outward, *inward);
    const auto unanswered = closed + dial_time.value_or(duration::zero()) + heartbeat_;
    return refused ? std::min(unanswered, std::max(closed, *refused)) : unanswered;
  }

  duration heartbeat_;
  std::map<peer_id, process> seen_;
  peer_id leader_;
  unsigned turn_ = 0;
  std::uint64_t led_in_ = 0;
  std::optional<instant> asked_;
  bool stands_aside_ = false;
};

} // namespace troupe
