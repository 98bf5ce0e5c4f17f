/// \file
/// The leader takes commands and reads, and commits what a quorum has (paper §5.3, §5.4).
#pragma once

#include "actors/peer/leader_log.hpp"
#include "actors/peer/policies/apply_trials.hpp"
#include "actors/peer/policies/commit_pace.hpp"
#include "actors/peer/policies/time_keeper.hpp"
#include "actors/peer/quorum.hpp"
#include "actors/peer/raft_state.hpp"

namespace troupe::role {

/// What a leader knows of another member.
struct follower_progress {
  std::uint32_t incarnation = 1; ///< Identifies the follower's present replicator. Replies to another one are stale.
  log_position probe_from;       ///< That replicator's first request starts after this entry.
  instant sent_at{};             ///< When the newest answered request was sent.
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
  std::uint64_t lease_round = 0;         ///< The newest read round with which it has promised a lease.
  std::optional<log_index> applied = {}; ///< By its newest reply. See `append_reply::applied`.
  apply_backlog backlog = {};            ///< Meaningful only while `applied` is known.
  instant applied_at{};                  ///< When `applied` last rose.
};

/// One object leads one term. It sends no entries itself: one replicator per follower does (actors/replicator).
/// Transfers of leadership are in leader_transfer.cpp, and changes of members in leader_members.cpp.
/// The trials before them are in leader_trials.cpp.
/// `leader_log` appends its entries, and `time_keeper` sets clocks.
class leader {
public:
  explicit leader(raft_state& peer);
  leader(const leader&) = delete; ///< Its parts refer to each other.
  leader& operator=(const leader&) = delete;
  /// Fails the waiting reads. Nothing may be called afterwards.
  void end(refusal why);

  [[nodiscard]] std::optional<refusal> propose(entry_block block, bool has_requests = false);
  [[nodiscard]] std::optional<refusal> gather(std::string_view command);
  void append_gathered() { log_.append_gathered(); }
  void handle(const raft_event::evaluated& event);
  [[nodiscard]] std::optional<refusal> read(const raft_event::read& request);
  void flush(instant lease_time);
  /// Sets or corrects log time. Returns false while commands must wait for that.
  [[nodiscard]] bool keep_time() { return time_.keep(!is_handing_over() && has_disk_space_at_quorum()); }
  /// Ends each step, and makes the update for the replicators. Returns whether the new entries are written now.
  [[nodiscard]] bool finish_step();

  /// Returns whether a reply answers a present replicator, and so may count.
  [[nodiscard]] bool admit(const envelope& about, std::uint32_t incarnation, std::uint64_t lost);
  [[nodiscard]] next_role handle(const follower_heard& report);
  /// Commits the entries and confirms the reads that a quorum has acknowledged.
  [[nodiscard]] next_role advance();
  [[nodiscard]] next_role tick(bool was_paused);
  [[nodiscard]] next_role yield_if_full();
  void restart_replicator(peer_id id);
  void note_closed_link(peer_id id);
  /// Begins a leadership transfer. Returns why it cannot, or an empty string.
  /// With `least_applied`, the successor must have applied that index.
  [[nodiscard]] std::string hand_over(peer_id wanted, std::optional<log_index> least_applied = {});
  /// Returns why a transfer is hopeless, or an empty string.
  [[nodiscard]] std::string why_not_hand_over(peer_id wanted) const;
  /// Writes the next configuration entry on the way to the request's goal, if it may.
  [[nodiscard]] change_step change_members(const change_request& request);

  [[nodiscard]] const std::map<peer_id, follower_progress>& followers() const { return followers_; }
  /// Returns the last entry that all connected followers have.
  [[nodiscard]] log_index least_connected_match() const;
  [[nodiscard]] bool is_current(peer_id id, term_number term, std::uint32_t incarnation) const;
  [[nodiscard]] const leader_log& log() const { return log_; }
  [[nodiscard]] bool wants_flush() const {
    return log_.has_gathered() || !peer_.disk.unwritten().empty() || reads_.has_fresh() || !pair_reads_.empty();
  }
  /// Returns whether the leader is giving up its role. It accepts no new commands then.
  [[nodiscard]] bool is_handing_over() const { return transfer_ || !peer_.members().is_voter(peer_.self); }
  /// Returns whether it hands over because of its applier. See `raft_event::yield`.
  [[nodiscard]] bool is_yielding() const { return transfer_ && transfer_->least_applied; }
  /// Returns whether that follower is a connected voter with a sound disk.
  [[nodiscard]] bool could_lead(peer_id id) const;
  /// Returns whether a committed entry has waited for that follower's applier for over an election timeout.
  [[nodiscard]] bool lags_in_apply(peer_id id) const;
  /// Returns when the leader last reached a quorum. Until it commits in its term, returns the time of its earlier role.
  [[nodiscard]] std::optional<instant> up_to_date_at(instant now) const;
  /// Returns when a quorum last confirmed it, once it has committed in its term.
  [[nodiscard]] std::optional<instant> confirmed_at(instant now) const;
  [[nodiscard]] instant deadline() const { return looks_at_; }
  /// Returns false while full disks make the leader refuse commands.
  [[nodiscard]] bool has_disk_space_at_quorum() const;

private:
  struct transfer {
    peer_id wanted;                              ///< `nobody`: whoever can.
    instant until;                               ///< The leader gives up then, because nobody is served meanwhile.
    std::optional<log_index> least_applied = {}; ///< The successor must have applied it, unless one is `wanted`.
    std::vector<peer_id> asked = {};             ///< Who was sent `timeout_now`, once for each time.
    instant asked_at{};                          ///< When the last of them was.
  };

  /// Returns the highest value of that field which a quorum has reached. `own` is the leader's value.
  /// For example, five voters with `match` 9, 9, 7, 4 and 2 give 7. A joint configuration needs both majorities (§6).
  template <class T>
  [[nodiscard]] T at_quorum(T follower_progress::*field, T own) const {
    return quorum_value(peer_.members(), [&](peer_id id) { return id == peer_.self ? own : followers_.at(id).*field; });
  }

  [[nodiscard]] std::optional<refusal> prepare_append(block_size size);
  void note_applied(follower_progress& one, const follower_heard& report);
  void note_if_spare(follower_progress& one, const follower_heard& report);

  [[nodiscard]] std::optional<log_index> own_term_commit() const;
  void confirm_reads();
  void note_reading_follower(peer_id id);
  [[nodiscard]] bool is_confirmed_by_pair(const raft_event::read& request) const;
  void confirm_pair_reads();
  [[nodiscard]] bool may_lease() const;
  void note_lease_promise(follower_progress& one, const follower_heard& report);
  void confirm_leased_reads();

  void begin_repair(peer_id id, std::uint64_t lost);
  void note_rollback(peer_id id);
  void refill_rolled_back();

  void expire_reads();
  void renew_recent_commit();
  void measure_followers();
  [[nodiscard]] instant send_deadline() const;
  [[nodiscard]] bool is_connected(const follower_progress& one) const;
  [[nodiscard]] bool is_idle() const;

  [[nodiscard]] peer_id successor(peer_id wanted, bool needs_all_entries = true) const;
  [[nodiscard]] bool awaits_better_successor(peer_id next, peer_id wanted) const;
  void advance_transfer();
  void ask_successor(peer_id id);
  void end_overdue_transfer();

  struct trial_result {
    log_index index = {};
    bool has_passed = false; ///< One of the members has applied that index.
    bool is_over = false;
    instant began{};
  };
  [[nodiscard]] bool has_applied(peer_id id, log_index index) const;
  [[nodiscard]] trial_result try_members(const change_request& request, const std::vector<peer_id>& members);
  [[nodiscard]] change_step try_transfer(const change_request& request);
  [[nodiscard]] std::string why_voter_stays(const change_request& request, const membership& next);

  [[nodiscard]] bool are_members_changing() const;
  [[nodiscard]] bool is_caught_up(peer_id id) const;
  [[nodiscard]] std::string why_not_now(const change_request& request) const;
  [[nodiscard]] std::string why_not_settled(log_index index) const;
  [[nodiscard]] change_step request_transfer(const change_request& request);
  [[nodiscard]] change_step begin_change(membership next);
  void append_configuration(const membership& next);
  void adopt_configuration();
  [[nodiscard]] next_role advance_change();
  [[nodiscard]] next_role step_down_as_removed();
  void promote_learner();

  raft_state& peer_;
  std::map<peer_id, follower_progress> followers_; ///< Exactly the other members of the newest configuration.
  log_index before_term_ = peer_.log.last_index(); ///< Entries after it are of the leader's own term.
  leader_log log_{peer_};
  time_keeper time_{peer_, log_};
  commit_pace pace_{peer_.options.times.election_timeout_min};
  read_index reads_;
  std::vector<confirmed_read> pair_reads_; ///< Followers' reads that need no round. The next `flush` reports them.
  bool has_needed_spare_ = false; ///< A spare follower has begun to read. The next `flush` notifies its replicator.
  std::uint64_t acknowledged_round_ = 0; ///< The newest read round that a quorum has echoed.
  read_lease read_lease_{peer_.options.times.read_lease};
  instant looks_at_ = peer_.now + peer_.options.times.heartbeat; ///< When the next `tick` is due.
  instant read_at_ = peer_.now;                                  ///< When the last read came.
  log_index recent_commit_ = before_term_; ///< Taken anew each election timeout. A follower that has it has caught up.
  instant recent_commit_at_ = peer_.now;
  std::optional<transfer> transfer_; ///< While it is set, the leader accepts no command and no read.
  apply_trials trials_{peer_.options.times.election_timeout_min};
  log_index tried_;        ///< The entry of the last trial that was passed. A successor must have applied it.
  bool has_update_ = true; ///< This step sends the replicators an update.
  bool flushes_ = true;    ///< This step writes and sends the new entries.
};

} // namespace troupe::role
