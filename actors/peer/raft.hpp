/// \file
/// Raft (paper, Figure 2) as one function: `step(event, now) -> output`. It has no clock, no I/O and no CAF.
/// README.md says how to read this folder, and which sources its comments cite.
#pragma once

#include "actors/peer/candidate.hpp"
#include "actors/peer/follower.hpp"
#include "actors/peer/leader.hpp"
#include "actors/peer/snapshot_receiver.hpp"

namespace troupe {

/// This class holds the rules for all servers: terms, votes, and the change of roles. The roles do the rest.
/// A handler changes state, and names the write that each message needs. `finish_step` writes, and releases messages.
class raft {
public:
  /// The peer does nothing until `raft_event::begin`.
  raft(peer_id self, group_id group, const recovered_members& members, const recovered_group& recovered,
       peer_options options)
      : peer_{self, group, members, recovered, std::move(options)} {}
  raft(const raft&) = delete;
  raft& operator=(const raft&) = delete;

  /// `event` is anything that has a `handle` below. The next step overwrites the output.
  template <class Event>
  [[nodiscard]] raft_output& step(const Event& event, instant now) {
    peer_.now = now;
    peer_.out.clear();
    if (!std::is_same_v<Event, raft_event::gather> && has_gathered())
      leading()->append_gathered();
    if constexpr (requires { handle_always(event); })
      handle_always(event);
    else if (phase_ == phase::active)
      handle(event);
    return finish_step();
  }

  /// Sets the wall clock for the next steps. It was read between `before` and `now`.
  void set_wall_time(std::int64_t wall, instant before, instant now) {
    peer_.wall_time = wall;
    peer_.clock.clocks.note_own(wall, before, now);
  }
  /// See `log_clock::expect_offset`.
  void expect_time_offset() { peer_.clock.expect_offset(); }
  /// See `log_clock` for these two.
  void keep_elapsed_time() { peer_.clock.keep_elapsed_time(); }
  void set_clock_offset(std::int64_t offset) { peer_.clock.note_clock_offset(offset); }
  /// See `raft_state::is_paced`.
  void pace_campaigns() { peer_.is_paced = true; }
  /// See `raft_state::host`. A peer that has joined one leaves it at its end.
  void join_host(std::shared_ptr<const host_state> host);
  void leave_host();
  /// See `commit_notices`.
  void set_host_busy(bool is_busy) { peer_.is_host_busy = is_busy; }
  /// Sets the feature levels, which read leases depend on. The first call comes before `raft_event::begin`.
  void set_levels(const level_state& levels) { peer_.levels = levels; }
  /// Notes that the state machine has applied the log up to `index`.
  void set_applied(log_index index, std::optional<std::int64_t> time_offset);
  /// See `raft_state::is_applier_hung`.
  void set_applier_hung(bool is_hung) { peer_.is_applier_hung = is_hung; }
  /// Notes that the applier has finished entries.
  void note_apply_progress(instant now) { peer_.applied_at = now; }

  [[nodiscard]] const raft_state& state() const { return peer_; }
  [[nodiscard]] const snapshot_receiver& receiver() const { return receiver_; }
  /// Returns null unless this peer leads.
  [[nodiscard]] const role::leader* leadership() const { return std::get_if<role::leader>(&role_); }
  [[nodiscard]] bool is_leader() const { return leadership() != nullptr; }
  /// Returns null unless this peer is a candidate.
  [[nodiscard]] const role::candidate* candidacy() const { return std::get_if<role::candidate>(&role_); }
  /// Returns why it has refused the last request for a vote or pre-vote. Empty if it has granted that.
  [[nodiscard]] std::string_view last_refusal() const { return last_refusal_; }
  [[nodiscard]] bool is_candidate() const { return std::holds_alternative<role::candidate>(role_); }
  [[nodiscard]] bool has_begun() const { return phase_ != phase::made; }
  [[nodiscard]] bool is_stopped() const { return phase_ == phase::stopped; }
  [[nodiscard]] bool is_handing_over() const { return is_leader() && leadership()->is_handing_over(); }
  /// Returns whether accepted commands are not in the log yet. See `raft_event::gather`.
  [[nodiscard]] bool has_gathered() const { return is_leader() && leadership()->log().has_gathered(); }
  /// Returns whether a request of that follower, term and incarnation comes from a present replicator.
  [[nodiscard]] bool is_current(const auto& request) const {
    return is_leader() && leadership()->is_current(request.follower, request.term, request.incarnation);
  }
  [[nodiscard]] std::optional<instant> up_to_date_at(instant now) const {
    return is_leader() ? leadership()->up_to_date_at(now) : peer_.up_to_date_at;
  }
  /// Returns a time before which all committed entries are committed here, too.
  [[nodiscard]] std::optional<instant> confirmed_at(instant now) const {
    return std::max(is_leader() ? leadership()->confirmed_at(now) : std::nullopt, peer_.confirmed_at);
  }
  /// Returns when the next `raft_event::tick` is due.
  [[nodiscard]] instant next_deadline() const;
  /// Frees entries in memory that can be read back from the disk.
  void trim_log() { trim_log(peer_.options.limits.log_window_bytes); }
  void trim_log(std::size_t most_bytes) { peer_.log.trim(most_bytes, peer_.disk.durable_last().next()); }
  /// Frees durable entries up to `applied` that all connected followers have, down to `small_window_bytes`.
  void trim_unneeded_log(log_index applied);
  /// A follower keeps this much for the others, in case it is elected.
  static constexpr std::size_t small_window_bytes = std::size_t{1} << 20;

private:
  enum class phase { made, active, stopped };
  enum class turn { none, awaited, given };
  /// What a peer makes of a request whose sender claims to lead.
  enum class leader_claim {
    accepted, ///< The peer now follows the sender, in the sender's term.
    outdated, ///< The sender's term is older. It gets a refusal.
    invalid   ///< No correct member could have sent the request. It gets no reply.
  };

  void handle(const request_vote& request);
  void handle(const vote_reply& reply);
  void handle(const append_entries& request);
  void handle(const install_snapshot& piece);
  void handle(const append_reply& reply) { admit(reply.about, reply.incarnation, reply.lost); }
  void handle(const snapshot_reply& reply) { admit(reply.about, reply.incarnation, reply.lost); }
  void handle(const timeout_now& request);
  void handle(const follower_heard& report);
  void handle(const persisted& report);
  void handle(const piece_stored& report) { receiver_.handle(report); }
  void handle(const reception_failed& report) { receiver_.handle(report); }
  void handle(raft_event::tick);
  void handle(raft_event::flush event);
  void handle(const raft_event::evaluated& event);
  void handle(raft_event::committed event);
  void handle(raft_event::commit_whole_log);
  void handle(raft_event::time_out) { peer_.timer.hasten(peer_.now); }
  void handle(raft_event::campaign_turn);
  void handle(raft_event::compact event);
  void handle(raft_event::restart_replicator event);

  // These also come before the peer begins, and after it has stopped.
  void handle_always(raft_event::begin);
  void handle_always(raft_event::paused event);
  void handle_always(const disk_room& report);
  void handle_always(raft_event::stop);
  void handle_always(const raft_event::propose& event);
  void handle_always(raft_event::gather event);
  void handle_always(const raft_event::read& event);
  void handle_always(const hand_over& request);
  void handle_always(const change_request& request);
  void handle_always(const link_sighting& seen);
  void handle_always(const linked_members& linked);
  void handle_always(const snapshot_written& report) { peer_.note_snapshot(report.what); }

  [[nodiscard]] raft_output& finish_step();
  void become(next_role next);
  [[nodiscard]] next_role become_candidate(next_role next);
  [[nodiscard]] bool has_higher_term(const envelope& about) const;
  /// Requires `has_higher_term(about)`: a term never falls.
  void adopt_higher_term(const envelope& about);

  void handle_election_timeout();
  [[nodiscard]] bool take_turn();
  [[nodiscard]] bool note_timeout_if_full();
  [[nodiscard]] instant election_deadline() const { return std::max(peer_.timer.deadline(), peer_.may_stand_at()); }
  [[nodiscard]] bool awaits_own_vote() const {
    return !peer_.disk.is_durable(peer_.vote) && !TROUPE_MUTANT(timer_ignores_vote_write);
  }

  /// Returns why the vote is refused. Empty: it is granted.
  [[nodiscard]] std::string_view grant_vote(const request_vote& request);
  /// Likewise for a pre-vote.
  [[nodiscard]] std::string_view grant_pre_vote(const request_vote& request);
  [[nodiscard]] std::string_view why_candidate_is_ignored(const request_vote& request) const;
  void reply_to_candidate(const request_vote& request, std::string_view why_refused);

  [[nodiscard]] leader_claim accept_leader(const envelope& about, bool is_well_formed);
  void measure_leader_silence(term_number term);
  void admit(const envelope& about, std::uint32_t incarnation, std::uint64_t lost);
  void log_room_change(const disk_room& report);

  // Each of these three returns null unless the peer has that role.
  [[nodiscard]] role::follower* following() { return std::get_if<role::follower>(&role_); }
  [[nodiscard]] role::candidate* campaigning() { return std::get_if<role::candidate>(&role_); }
  [[nodiscard]] role::leader* leading() { return std::get_if<role::leader>(&role_); }
  [[nodiscard]] bool is_follower() const { return std::holds_alternative<role::follower>(role_); }
  [[nodiscard]] bool serves() const { return is_leader() && !is_handing_over(); }
  [[nodiscard]] refusal why_not_served() const { return is_stopped() ? refusal::stopped : refusal::no_leader; }

  raft_state peer_;
  /// A role's state ends with the role. So a leader of a later term starts with no matchIndex, read or lease.
  std::variant<role::follower, role::candidate, role::leader> role_{role::follower{peer_}};
  snapshot_receiver receiver_{peer_};
  phase phase_ = phase::made;
  turn turn_ = turn::none;
  unsigned timeouts_while_full_ = 0;           ///< Election timeouts since the disk became full.
  std::pair<term_number, instant> last_heard_; ///< The last message from any leader. A pre-vote does not reset it.
  std::string_view last_refusal_;
};

} // namespace troupe
