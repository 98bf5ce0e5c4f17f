/// \file
/// Decides which of a node's holds have lasted long enough to be problems.
#pragma once

#include "actors/shards/map/shard_view.hpp"
#include "app/health/hold.hpp"
#include "app/health/login_report.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::resp {

/// What a node's program adds to its health report. It sends one after each `health_updated`.
struct service_state {
  hold_causes holds = {};    ///< The states that it is in now.
  hold_causes refusals = {}; ///< Since the last `service_state`.
  bool is_at_client_limit = false;
  bool is_memory_full = false;
  std::uint64_t skipped_scripts = 0; ///< Since the node's start, because a replica's state was not the leader's.
  duration client_deadline = {};
  std::optional<std::int64_t> certificate_ends_at = {};    ///< In seconds since 1970. Nothing until that is near.
  std::shared_ptr<const sharding::shard_view> shards = {}; ///< Null unless the node is sharded.
  login_report login = {};
};

class hold_watch {
public:
  /// A hold counts once it has lasted this long. Elections, handovers and bursts end sooner.
  static constexpr duration counts_after = std::chrono::seconds{4};
  /// Refusals recur if at most this lies between them. For timeouts the clients' deadline is added.
  static constexpr duration longest_gap = std::chrono::seconds{3};

  void note(service_state next);
  /// Returns the longest hold of each cause that counts. `are_disks_full`: some leader refuses writes for its disks.
  [[nodiscard]] std::vector<lasting_hold> step(const peer_state& peer, bool are_disks_full, instant now);

private:
  struct series {
    instant first;
    instant last;
    log_index awaited = {}; ///< With `hold_cause::unapplied`: the commit index at `first`.
    duration at_least = {}; ///< With it too: the replica's own measure, which knows a backlog from before `first`.
  };

  series& extend(hold_cause cause, std::uint64_t subject = 0);
  void watch_applier(group_id group, const peer_state& replica);
  void watch_shards(const sharding::shard_view& view);
  [[nodiscard]] bool has_other_cause(hold_cause cause, const peer_state& peer, bool are_disks_full) const;
  [[nodiscard]] duration gap_of(hold_cause cause) const;

  service_state service_;
  std::map<std::pair<hold_cause, std::uint64_t>, series> series_; ///< By cause and subject.
  instant now_{};                                                 ///< Of the last step.
};

} // namespace troupe::resp
