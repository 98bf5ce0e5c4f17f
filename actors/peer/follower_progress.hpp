/// \file
/// What a leader knows of another member.
#pragma once

#include "actors/peer/policies/member_lag.hpp"
#include "actors/peer/policies/time_keeper.hpp"
#include "actors/peer/raft_state.hpp"

#include <map>

namespace troupe::role {

struct follower_progress {
  std::uint32_t incarnation = 1; ///< Identifies the follower's present replicator. Replies to another one are stale.
  log_position probe_from;       ///< That replicator's first request starts after this entry.
  member_lag lag;                ///< How far its applier is behind.
  instant sent_at{};             ///< When the newest answered request was sent.
  instant contact_at{};          ///< The same in `raft_state::awake_time`. The follower is silent since then.
  /// matchIndex (Figure 2): its log is durably equal to the leader's up to here.
  /// It falls only if the follower has lost entries. See `leader::begin_repair` and `leader::note_rollback`.
  log_index match{};
  std::uint64_t read_round = 0; ///< The newest read round that the follower has echoed.
  troupe::repair repair{};      ///< The last loss that it declared, and how far it must be repaired.
  bool can_vote = true;         ///< False from that loss until the follower reports its log repaired.
  bool is_disk_full = false;
  bool has_hung_up = true;  ///< It has not answered this leader yet, or its link has closed since.
  spare_for spare = {};     ///< See `leader::note_if_spare`.
  instant reads_until = {}; ///< It has reads that wait for its own log, so it is not spare until then.
  instant confirmed_at{};   ///< Like `sent_at`, but only by replies that have `times`. See `leader::handle`.
  follower_clock clock = {};
  std::uint64_t lease_round = 0; ///< The newest read round with which it has promised a lease.

  [[nodiscard]] bool is_connected(const raft_state& leader) const {
    return contact_at > leader.awake_time() - leader.options.times.election_timeout_max;
  }
};

using follower_map = std::map<peer_id, follower_progress>;

} // namespace troupe::role
