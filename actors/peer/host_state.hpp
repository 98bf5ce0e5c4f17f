/// \file
/// What the groups of one host have in common. Only the actors of its loop use it, as `host_budget` explains.
#pragma once

#include "actors/peer/host_budget.hpp"
#include "troupe/peer_options.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>

namespace troupe {

/// The wall clock, as read between `before` and `after`. One reading serves a whole turn of the loop.
struct wall_reading {
  std::int64_t wall = 0;
  instant before{};
  instant after{};
};

/// Each budget is at least twice the limit of one group. So a single group meets only its own limits.
class host_state {
public:
  host_state(const bounds& limits, const gather_limits& gather)
      : unanswered{budget_of(2, std::max(least_bytes, gather.unanswered_bytes))},
        uncommitted{budget_of(2, std::max({least_bytes, gather.unanswered_bytes, limits.uncommitted_bytes}))},
        unwritten{std::make_shared<host_budget>(*uncommitted)}, unapplied{budget_of(8, limits.apply_backlog_bytes)},
        in_flight_bytes_{limits.in_flight_bytes} {}

  const std::shared_ptr<host_budget> unanswered;  ///< Operations of this host's program, until their outcomes.
  const std::shared_ptr<host_budget> uncommitted; ///< Entries that its leaders have accepted, until their commit.
  const std::shared_ptr<host_budget> unwritten;   ///< Entries that wait for its disk.
  const std::shared_ptr<host_budget> unapplied;   ///< Entries that wait at its appliers.

  wall_reading wall; ///< All its groups have the same clock.

  /// Returns the budget of entries and snapshots for that host. Each has its own, so a hung one stops no other.
  [[nodiscard]] std::shared_ptr<host_budget> in_flight_to(peer_id host) {
    auto& budget = in_flight_[host];
    return budget ? budget : budget = budget_of(4, in_flight_bytes_);
  }

  /// That host hands over all its groups, and will probably stop soon.
  void note_handover(peer_id host, instant now) { leaving_until_[host] = now + std::chrono::minutes{1}; }
  void note_restart(peer_id host) { leaving_until_.erase(host); }
  /// Such a host ranks last as a successor, and as a first founder.
  [[nodiscard]] bool has_handed_over(peer_id host, instant now) const {
    const auto found = leaving_until_.find(host);
    return found != leaving_until_.end() && now < found->second;
  }

private:
  /// For the budgets that refuse. A program may lower each group's limits just because it has many groups.
  static constexpr std::size_t least_bytes = gather_limits{}.unanswered_bytes;

  [[nodiscard]] static std::shared_ptr<host_budget> budget_of(std::size_t times, std::size_t bytes) {
    return std::make_shared<host_budget>(times * std::min(bytes, SIZE_MAX / 16));
  }

  std::size_t in_flight_bytes_;
  std::map<peer_id, std::shared_ptr<host_budget>> in_flight_;
  std::map<peer_id, instant> leaving_until_;
};

} // namespace troupe
