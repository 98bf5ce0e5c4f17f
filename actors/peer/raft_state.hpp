/// \file
/// The state that a peer has in every role (paper, Figure 2).
#pragma once

#include "actors/members/history.hpp"
#include "actors/peer/durability.hpp"
#include "actors/peer/election_timer.hpp"
#include "actors/peer/host_state.hpp"
#include "actors/peer/leader_watch.hpp"
#include "actors/peer/log.hpp"
#include "actors/peer/policies/apply_backlog.hpp"
#include "actors/peer/policies/handover_backoff.hpp"
#include "actors/peer/policies/log_clock.hpp"
#include "actors/peer/raft_events.hpp"
#include "actors/peer/read_lease.hpp"
#include "messages/feature_level.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "troupe/dice.hpp"

namespace troupe {

/// Statistics since the peer was created.
struct peer_counters {
  std::uint64_t stale_replies_dropped = 0; ///< Of another term, phase, round or incarnation.
  std::uint64_t malformed_dropped = 0;
  std::uint64_t elections_started = 0;
  std::uint64_t leader_changes = 0;
  duration longest_leader_silence{}; ///< Between two messages of the latest leader, in its term.
  duration longest_pause{};          ///< Of its process.
  std::int64_t time_set_back = 0;    ///< The microseconds that this peer has asked for as leader.
  std::uint64_t lease_reads = 0;     ///< Batches of reads that it has confirmed without a round.
};

enum class election_cause : std::uint8_t {
  silence, ///< No leader made contact for an election timeout.
  death,   ///< The leader's process has ended (leader_watch.hpp).
  handover ///< The leader has asked for it (thesis 3.10).
};

/// A role never replaces itself. It returns this, and `raft` makes the change.
struct next_role {
  enum kind : std::uint8_t { same, follower, pre_candidate, candidate, leader } what = same;
  election_cause cause = election_cause::silence;
};

struct raft_state {
  raft_state(peer_id self, group_id group, const recovered_members& members, const recovered_group& recovered,
             peer_options given);

  [[nodiscard]] term_number term() const { return vote.current_term; }
  /// Returns the time without the pauses of this process. Silences are measured by it.
  [[nodiscard]] instant awake_time() const { return now - paused; }
  /// Returns that member's place in an order that is alike at all members. Each group of a host has another order.
  [[nodiscard]] std::uint64_t place_of(peer_id id) const {
    return is_paced ? dice{id.value() << 32 ^ group.value()}.roll() : id.value();
  }
  [[nodiscard]] const configuration& members() const { return history.ids(); }
  [[nodiscard]] envelope to(peer_id receiver) const { return {group, self, receiver, term()}; }
  /// Returns false while the log may lack entries that this peer has acknowledged (`hard_state::lost`).
  /// The paper assumes that a disk loses nothing. `raft::grant_vote` shows what such a vote would break.
  [[nodiscard]] bool can_vote() const { return vote.lost == 0 || TROUPE_MUTANT(votes_after_log_loss); }
  [[nodiscard]] instant disk_stalls_at() const { return disk.stalls_at(options.times.election_timeout_min); }
  /// Returns whether this peer may start an election. A peer whose disk hangs could not record its own vote.
  [[nodiscard]] bool can_run() const { return history.may_run(self) && can_vote() && now < disk_stalls_at(); }
  /// Returns whether this peer may promise a read lease. It must be certain to wait out that lease after a restart.
  [[nodiscard]] bool may_promise() const { return has_feature(levels.own.promised, feature::read_leases); }
  /// Returns from when this peer may start an election, unless its leader asks for one.
  [[nodiscard]] instant may_stand_at() const {
    auto promised_until = promise.until(); // A candidate votes for itself, which would break the promise.
    if (TROUPE_MUTANT(campaigns_despite_promise))
      promised_until = {};
    return std::max(promised_until, deferred_until);
  }
  /// Returns how long committed entries have waited for this peer's applier. The lag of one that hangs is endless.
  [[nodiscard]] duration lag() const { return is_applier_hung ? duration::max() : backlog.waited(now); }
  /// Returns whether a due election should wait, because this replica could not serve at once.
  [[nodiscard]] bool should_defer_election() const;
  void defer_election() { deferred_until = now + leader_watch::pace; }

  /// Returns a reply that refuses `request`, for the caller to amend. It names the request that it answers.
  template <class Reply>
  [[nodiscard]] Reply reply_to(const auto& request) const {
    Reply reply;
    reply.about = to(request.about.from);
    reply.incarnation = request.incarnation;
    reply.number = request.number;
    // Read rounds begin anew in each term. The sender may lead again by now, and take an old round for a present one.
    const bool is_of_this_term = request.about.term == term();
    if (is_of_this_term || TROUPE_MUTANT(old_term_confirms_read))
      reply.read_round = request.read_round;
    reply.lost = vote.lost;
    return reply;
  }

  /// Returns this peer's clocks, for a reply.
  [[nodiscard]] follower_times times() const;
  /// Notes that the commit index covers all that was committed before `at`.
  void confirm(instant at) { confirmed_at = std::max(confirmed_at.value_or(at), at); }
  /// Likewise for a stamp that a leader has derived from `times`. It may stem from an earlier start.
  void confirm(std::uint64_t stamp);

  void append(const entry_batch& batch);
  /// Deletes the entries from that index on. None of them may be committed. See `follower::append`.
  void cut(log_index from);
  /// Raises the commit index. It never falls.
  void set_commit(log_index index);
  void set_leader(peer_id id);
  void note_snapshot(const snapshot_mark& durable);
  void info(const auto&... parts) { out.facts.push_back(fact::of(fact::weight::info, parts...)); }
  void warn(const auto&... parts) { out.facts.push_back(fact::of(fact::weight::warn, parts...)); }

  peer_id self;
  group_id group;
  peer_options options;
  /// currentTerm and votedFor. The term never falls, and within a term a vote is never changed.
  hard_state vote;
  /// log[]. Its end may not be durable yet: `disk` knows how far it is.
  raft_log log;
  /// commitIndex. It falls only by a restart, and never passes the log's end. No entry up to it is ever replaced.
  log_index commit;
  peer_id leader;         ///< The leader of the present term, or `nobody` if this peer knows none.
  member_history history; ///< The configurations in `log`, and the newest one that is known to be committed.
  std::optional<snapshot_mark> snapshot; ///< The newest durable one.
  durability disk;
  disk_room room; ///< The persister's last report.
  election_timer timer;
  leader_watch watch;
  lease_promise promise; ///< Outlasts terms and roles. While it binds, only a transfer gets a vote.
  level_state levels;
  /// Numbers the pre-votes and elections. It begins at random, so no reply from before a restart fits a new one.
  std::uint64_t vote_round;
  std::optional<instant> up_to_date_at; ///< When this peer last had all that its leader had committed.
  std::optional<instant> confirmed_at;  ///< See `confirm`. Stale reads go by it.
  std::uint64_t stamp_salt = vote_round;
  instant began_at{};
  log_clock clock{self, options.times.election_timeout_max, options.wall_clock != nullptr};
  log_index applied;    ///< lastApplied, as the applier has last reported it.
  instant applied_at{}; ///< When the applier last finished entries, even a part of a portion.
  apply_backlog backlog;
  /// The applier has work, and has finished nothing for long. A follower then reports the applied index 0.
  bool is_applier_hung = false;
  handover_backoff handovers; ///< It outlasts terms, because queries or a snapshot can slow each new leader.
  /// The members whose rollback this peer has noticed as leader, and when. See `leader::note_rollback`.
  std::map<peer_id, instant> rolled_back;
  instant deferred_until = instant::min(); ///< See `should_defer_election`.
  /// It shares its host with many groups, and begins a pre-vote only in its turn. See `groups::campaign_pacer`.
  bool is_paced = false;
  std::shared_ptr<const host_state> host; ///< Null unless it runs on a host of groups.
  budget_share uncommitted;               ///< Its shares of that host's budgets.
  budget_share unwritten;
  bool is_host_busy = false; ///< Never for the catalog.
  duration paused{};         ///< The sum of all `raft_event::paused`.
  peer_counters counters;

  instant now{};              ///< The time of the present step.
  std::int64_t wall_time = 0; ///< The step's wall clock, if there is one.
  raft_output out;            ///< The step's output so far.
};

} // namespace troupe
