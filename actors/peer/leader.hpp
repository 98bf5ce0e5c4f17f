/// \file
/// The leader takes commands and reads, and commits what a quorum has (paper §5.3, §5.4).
#pragma once

#include "actors/peer/follower_progress.hpp"
#include "actors/peer/handover.hpp"
#include "actors/peer/leader_log.hpp"
#include "actors/peer/policies/commit_notices.hpp"
#include "actors/peer/policies/commit_pace.hpp"
#include "actors/peer/policies/time_keeper.hpp"
#include "actors/peer/quorum.hpp"
#include "actors/peer/raft_state.hpp"

namespace troupe::role {

/// One object leads one term. It sends no entries itself: one replicator per follower does (actors/replicator).
/// Changes of members are in leader_members.cpp.
/// `leader_log` appends its entries, `handover` transfers the leadership, and `time_keeper` sets clocks.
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
  [[nodiscard]] next_role tick();
  [[nodiscard]] next_role yield_if_full();
  void restart_replicator(peer_id id);
  void note_closed_link(peer_id id);
  /// See `handover::begin`.
  [[nodiscard]] change_step hand_over(const troupe::hand_over& request);
  /// Writes the next configuration entry on the way to the request's goal, if it may.
  [[nodiscard]] change_step change_members(const change_request& request);

  [[nodiscard]] const follower_map& followers() const { return followers_; }
  /// Returns the last entry that all connected followers have.
  [[nodiscard]] log_index least_connected_match() const;
  [[nodiscard]] bool is_current(peer_id id, term_number term, std::uint32_t incarnation) const;
  [[nodiscard]] const leader_log& log() const { return log_; }
  [[nodiscard]] bool wants_flush() const {
    return log_.has_gathered() || !peer_.disk.unwritten().empty() || reads_.has_fresh() || !pair_reads_.empty();
  }
  /// Returns whether the leader is giving up its role. It accepts no new commands then.
  [[nodiscard]] bool is_handing_over() const { return handover_.reason() || !peer_.members().is_voter(peer_.self); }
  /// Returns whether it hands over because of its applier.
  [[nodiscard]] bool is_yielding() const { return handover_.reason() == handover_reason::apply_behind; }
  /// Returns whether that follower is a connected voter with a sound disk.
  [[nodiscard]] bool could_lead(peer_id id) const { return handover_.could_lead(id); }
  /// Returns when the leader last reached a quorum. Until it commits in its term, returns the time of its earlier role.
  [[nodiscard]] std::optional<instant> up_to_date_at(instant now) const;
  /// Returns the last index before the leader's own term.
  [[nodiscard]] log_index before_term() const { return before_term_; }
  /// Returns when a quorum last confirmed it, once it has committed in its term.
  [[nodiscard]] std::optional<instant> confirmed_at(instant now) const;
  [[nodiscard]] instant deadline() const { return std::min(looks_at_, notices_.deadline()); }
  /// Returns false while full disks make the leader refuse commands.
  [[nodiscard]] bool has_disk_space_at_quorum() const;

private:
  /// Returns the highest value of that field which a quorum has reached. `own` is the leader's value.
  /// For example, five voters with `match` 9, 9, 7, 4 and 2 give 7. A joint configuration needs both majorities (§6).
  template <class T>
  [[nodiscard]] T at_quorum(T follower_progress::*field, T own) const {
    return quorum_value(peer_.members(), [&](peer_id id) { return id == peer_.self ? own : followers_.at(id).*field; });
  }

  [[nodiscard]] follower_progress fresh_follower(std::uint32_t incarnation) const;
  [[nodiscard]] std::optional<refusal> prepare_append(block_size size);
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
  [[nodiscard]] bool is_connected(const follower_progress& one) const { return one.is_connected(peer_); }
  [[nodiscard]] bool is_idle() const;

  [[nodiscard]] bool are_members_changing() const;
  [[nodiscard]] bool is_sound(peer_id id) const;
  [[nodiscard]] bool is_caught_up(peer_id id) const;
  [[nodiscard]] duration lag_of(peer_id id) const;
  [[nodiscard]] std::string why_voter_stays(peer_id id, const membership& next) const;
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
  follower_map followers_;                         ///< Exactly the other members of the newest configuration.
  log_index before_term_ = peer_.log.last_index(); ///< Entries after it are of the leader's own term.
  leader_log log_{peer_};
  time_keeper time_{peer_, log_};
  commit_pace pace_{peer_.options.times.election_timeout_min};
  commit_notices notices_{peer_.options.times};
  read_index reads_;
  std::vector<confirmed_read> pair_reads_; ///< Followers' reads that need no round. The next `flush` reports them.
  bool has_needed_spare_ = false; ///< A spare follower has begun to read. The next `flush` notifies its replicator.
  std::uint64_t acknowledged_round_ = 0; ///< The newest read round that a quorum has echoed.
  read_lease read_lease_{peer_.options.times.read_lease};
  instant looks_at_ = peer_.now + peer_.options.times.heartbeat; ///< When the next `tick` is due.
  instant read_at_ = peer_.now;                                  ///< When the last read came.
  log_index recent_commit_ = before_term_; ///< Taken anew each election timeout. A follower that has it has caught up.
  instant recent_commit_at_ = peer_.now;
  handover handover_{peer_, followers_, log_, pace_, read_lease_};
  bool has_update_ = true; ///< This step sends the replicators an update.
  bool flushes_ = true;    ///< This step writes and sends the new entries.
};

} // namespace troupe::role
