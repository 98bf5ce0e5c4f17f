#include "actors/peer/raft.hpp"

#include "actors/log_quotes.hpp"
#include "actors/peer/append.hpp"
#include "actors/peer/vote.hpp"
#include "messages/disk_space.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"
#include "troupe/assert.hpp"

namespace troupe {

// A leader's new entries wait for `flush`, so that all that arrives together is one write.
raft_output raft::finish_step() {
  if (phase_ == phase::active) {
    receiver_.finish_step();
    if (!is_leader() || leading()->finish_step())
      peer_.disk.write(peer_.group, peer_.vote, peer_.log.last_index(), peer_.now, peer_.out.writes);
    peer_.disk.release(peer_.out.send);
    if (awaits_own_vote())
      peer_.timer.note_vote_pending(peer_.now);
    else
      peer_.timer.note_vote_durable(peer_.now, peer_.leader != nobody);
  }
  return std::exchange(peer_.out, {});
}

void raft::handle_always(raft_event::begin) {
  if (phase_ != phase::made)
    return;
  phase_ = phase::active;
  peer_.began_at = peer_.now;
  peer_.timer.begin(peer_.now);
  peer_.backlog.note_commit(peer_.commit, peer_.now);
  if (peer_.may_promise() && !TROUPE_MUTANT(votes_right_after_start)) // A restart forgets lease promises.
    peer_.promise.make(longest_read_lease, peer_.now);
  peer_.info("event=begin term=", peer_.term(), " last=", peer_.log.last_index());
  if (peer_.vote.lost != 0)
    peer_.warn("event=no_say loss=", peer_.vote.lost);
  peer_.out.install = peer_.snapshot;
}

void raft::handle_always(raft_event::stop) {
  phase_ = phase::stopped;
  become({next_role::follower});
}

void raft::set_applied(log_index index, std::optional<std::int64_t> time_offset) {
  peer_.applied = std::max(peer_.applied, index);
  peer_.backlog.note_applied(peer_.applied);
  if (time_offset)
    peer_.clock.note_offset(*time_offset);
}

// -- terms and roles -------------------------------------------------------------------------------------------------

void raft::become(next_role next) {
  if (next.what != next_role::same && is_leader())
    leading()->end(why_not_served());
  while (next.what == next_role::pre_candidate || next.what == next_role::candidate) {
    const bool is_pre_vote = next.what == next_role::pre_candidate;
    auto open = is_pre_vote && is_candidate() ? candidacy()->open_election() : std::nullopt;
    next = role_.emplace<role::candidate>(peer_, is_pre_vote, next.cause, std::move(open)).start();
  }
  if (next.what == next_role::leader) {
    role_.emplace<role::leader>(peer_);
  } else if (next.what == next_role::follower) {
    role_.emplace<role::follower>(peer_);
    peer_.set_leader(nobody);
    if (TROUPE_MUTANT(step_down_frees_vote))
      peer_.vote.voted_for = nobody;
  }
}

// Only a higher term frees the vote. A node that is no member cannot raise the term.
bool raft::adopt_higher_term(const envelope& about) {
  if (about.term <= peer_.term() || !peer_.history.hears(about.from))
    return false;
  peer_.vote = {about.term, nobody, peer_.vote.lost};
  if (TROUPE_MUTANT(higher_term_ends_promise))
    peer_.promise = {};
  become({next_role::follower});
  return true;
}

void raft::handle(raft_event::tick event) {
  // From half an election timeout on, a pause can cost a leader its term.
  const auto late = peer_.now - event.due;
  const bool was_paused = late >= peer_.options.times.election_timeout_min / 2;
  if (was_paused) {
    peer_.counters.longest_pause = std::max(peer_.counters.longest_pause, late);
    peer_.warn("event=paused ms=", late / std::chrono::milliseconds{1},
               " why=\"the process was stopped, or had no processor\"");
  }
  if (is_leader())
    return become(leading()->tick(was_paused));
  if (peer_.now < election_deadline())
    return become(is_candidate() ? std::get<role::candidate>(role_).tick() : std::get<role::follower>(role_).tick());
  if (peer_.leader == nobody && awaits_own_vote())
    return peer_.timer.restart(peer_.now);
  if (peer_.can_run() && peer_.defer_election())
    return;
  // A peer with a full disk skips two elections of three: as leader it could accept no commands.
  if ((!peer_.room.is_full || ++deferred_elections_ % 3 == 0) && peer_.can_run())
    return become({TROUPE_MUTANT(no_pre_vote) ? next_role::candidate : next_role::pre_candidate});
  peer_.timer.restart(peer_.now);
  peer_.set_leader(nobody); // Clients are refused until a leader makes contact.
}

void raft::trim_unneeded_log(log_index applied) {
  if (peer_.log.window_bytes() <= small_window_bytes)
    return;
  const auto replicated = is_leader() ? leadership()->least_connected_match() : applied;
  peer_.log.trim(small_window_bytes, std::min({applied, replicated, peer_.disk.durable_last()}).next());
}

instant raft::next_deadline() const {
  const auto of_role = std::visit([](const auto& each) { return each.deadline(); }, role_);
  return phase_ != phase::active ? instant::max() : is_leader() ? of_role : std::min(of_role, election_deadline());
}

void raft::handle(const timeout_now& request) {
  if (request.about.term == peer_.term() && request.about.from == peer_.leader && peer_.can_run())
    become({next_role::candidate, election_cause::handover});
}

void raft::handle_always(const link_sighting& seen) {
  peer_.watch.note(seen, peer_.now);
  if (is_leader() && seen.what == link_sight::inward_closed)
    leading()->note_closed_link(seen.peer);
  else if (auto* following = std::get_if<role::follower>(&role_))
    become(following->tick());
}

void raft::handle_always(const linked_members& linked) {
  peer_.history.hear(linked);
  if ((is_leader() || is_candidate()) && peer_.history.is_behind()) {
    peer_.warn("event=step_down reason=newer_members");
    become({next_role::follower});
  }
}

// -- votes (paper §5.2, §5.4.1) --------------------------------------------------------------------------------------

void raft::handle(const request_vote& request) {
  vote_reply reply;
  reply.round = request.round;
  reply.pre_vote = request.pre_vote;
  last_refusal_ = grant_vote(request);
  reply.granted = last_refusal_.empty();
  if (!request.pre_vote)
    peer_.info("event=vote candidate=", request.about.from, " term=", request.about.term,
               reply.granted ? "" : " refused=\"" + std::string{last_refusal_} + '"');
  reply.about = peer_.to(request.about.from);
  reply.wall_time = peer_.wall_time;
  peer_.disk.send(reply, rests_on::term_and_vote());
  if (is_candidate())
    std::get<role::candidate>(role_).note_rival(request);
}

// A peer in contact with its leader grants no vote and adopts no term. So a returning member cannot depose that leader.
// The same holds for a peer that has promised a read lease. A leader gives its lease up before a `transfer`.
std::string_view raft::grant_vote(const request_vote& request) {
  const auto from = request.about.from;
  const bool would_grant =
      request.pre_vote && peer_.can_vote() && may_grant_pre_vote(peer_.vote, peer_.log.last_position(), request);
  if (would_grant)
    peer_.watch.let_run(peer_.now); // This peer defers its own early election, so the votes do not split.
  const bool is_loyal = is_leader() || (!is_candidate() && std::get<role::follower>(role_).is_loyal());
  // Once members change, the candidate's log may make it a voter before this one does.
  const bool may_be_voter = peer_.history.committed().version > 0 || peer_.members().is_voter(from);
  if (!peer_.history.hears(from) || !may_be_voter)
    return "the candidate is no voter";
  if (is_loyal && !request.transfer && !TROUPE_MUTANT(no_pre_vote))
    return phrases::leader_exists;
  if (peer_.promise.binds(peer_.now) && !request.transfer
      && !(TROUPE_MUTANT(dead_leader_ends_promise) && peer_.watch.is_dead(peer_.now)))
    return "it has promised a read lease";
  if (request.pre_vote)
    return would_grant ? "" : why_vote_is_refused(peer_.vote, peer_.log.last_position(), request);
  adopt_higher_term(request.about);
  if (!peer_.can_vote() || !may_grant_vote(peer_.vote, peer_.log.last_position(), request))
    return why_vote_is_refused(peer_.vote, peer_.log.last_position(), request);
  peer_.vote.voted_for = from;
  peer_.timer.restart(peer_.now); // A refused candidate must not keep others from running.
  return {};
}

void raft::handle(const vote_reply& reply) {
  if (!(TROUPE_MUTANT(ignores_pre_vote_term) && reply.pre_vote) && adopt_higher_term(reply.about))
    return;
  if (is_candidate())
    return become(std::get<role::candidate>(role_).handle(reply));
  ++peer_.counters.stale_replies_dropped;
}

// -- a leader's requests ---------------------------------------------------------------------------------------------

// Returns whether the request gets a reply. Unless its term is old, this peer then follows its sender.
bool raft::accept_leader(const envelope& about, bool is_well_formed) {
  const bool is_heard = is_well_formed && peer_.history.hears(about.from);
  if (!is_heard || (is_leader() && about.term == peer_.term())) {
    if (is_heard) // Some node has forgotten its vote.
      peer_.warn("event=second_leader claimant=", about.from, " term=", peer_.term());
    ++peer_.counters.malformed_dropped;
    return false;
  }
  if (about.term < peer_.term())
    return true;
  adopt_higher_term(about);
  role_.emplace<role::follower>(peer_).note_leader_contact(about.from);
  peer_.rolled_back.clear();
  const auto [term, at] = std::exchange(last_heard_, {about.term, peer_.now});
  auto& longest = peer_.counters.longest_leader_silence;
  longest = term == about.term ? std::max(longest, peer_.now - at) : duration::zero();
  return true;
}

void raft::handle(const append_entries& request) {
  if (!accept_leader(request.about, is_well_formed(request)))
    return;
  auto reply = peer_.reply_to<append_reply>(request);
  reply.last = peer_.log.last_index();
  reply.is_full = peer_.room.is_full;
  reply.times = peer_.times();
  reply.applied = peer_.applied;
  if (request.about.term < peer_.term())
    return peer_.disk.send(reply);
  if (request.times.lease > duration::zero() && peer_.may_promise())
    reply.times.lease = peer_.promise.make(request.times.lease, peer_.now);
  std::get<role::follower>(role_).append(request, reply);
}

void raft::handle(const install_snapshot& piece) {
  const bool is_well_formed = piece.at.index > log_index{} && piece.at.term <= piece.about.term
      && piece.offset + piece.bytes.size() <= piece.size_bytes && piece.size_bytes > 0;
  if (accept_leader(piece.about, is_well_formed))
    piece.about.term < peer_.term() ? receiver_.answer(piece, 0) : receiver_.handle(piece);
}

void raft::handle(raft_event::committed event) {
  if (!is_leader() && event.entry.index > peer_.commit && peer_.log.has(event.entry))
    peer_.set_commit(event.entry.index);
  if (event.entry.index <= peer_.commit)
    peer_.confirm(event.asked_at);
}

void raft::handle(raft_event::commit_whole_log) {
  become({next_role::follower});
  peer_.set_commit(peer_.log.last_index());
}

// -- the disk --------------------------------------------------------------------------------------------------------

void raft::handle(const persisted& report) {
  peer_.disk.complete(report.up_to, peer_.term(), peer_.now);
  if (is_candidate())
    become(std::get<role::candidate>(role_).note_durable());
  else if (is_leader())
    become(leading()->advance());
}

void raft::handle_always(const disk_room& report) {
  if (report.fault() == peer_.room.fault() || peer_.room.fault() == disk_fault::missing_files)
    return;
  const bool was_at_limit = is_resource_limit(peer_.room.fault());
  peer_.room = report;
  deferred_elections_ = 0;
  if (!report.is_full)
    peer_.info(was_at_limit ? "event=resource_limit_passed" : "event=disk_has_room");
  else if (is_resource_limit(report.cause))
    peer_.warn("event=resource_limit commands=refused cause=", std::string{name_of(report.cause)});
  else if (report.cause != disk_fault::missing_files)
    peer_.warn("event=disk_full commands=refused cause=", std::string{name_of(report.cause)});
  else if (!report.missing_file.empty()) // Otherwise another group of this node has found the file, and logged it.
    peer_.out.facts.push_back(fact::of(fact::weight::error,
                                       "event=files_missing file=", in_log_quotes(report.missing_file),
                                       " remedy=\"back up now, and do not restart this node; see troupe status\""));
  if (is_leader())
    become(leading()->yield_if_full());
}

void raft::handle(raft_event::compact event) {
  if (event.up_to < peer_.log.base().index)
    return;
  TROUPE_ASSERT(peer_.snapshot && std::max(event.up_to, event.oldest_snapshot) <= peer_.snapshot->at.index,
                "a snapshot stands for what is forgotten");
  peer_.log.forget_up_to({peer_.log.term_at(event.up_to), event.up_to});
  peer_.history.forget_up_to(event.up_to);
  peer_.disk.start_at({peer_.log.base(), peer_.log.last_time(), event.oldest_snapshot});
}

// -- what only a leader takes ----------------------------------------------------------------------------------------

void raft::admit(const envelope& about, std::uint32_t incarnation, std::uint64_t lost) {
  if (adopt_higher_term(about))
    return;
  peer_.counters.stale_replies_dropped += is_leader() ? 0 : 1;
  peer_.out.is_for_replicator = is_leader() && leading()->admit(about, incarnation, lost);
}

void raft::handle(const follower_heard& report) {
  if (is_current(report))
    return become(leading()->handle(report));
  ++peer_.counters.stale_replies_dropped;
}

void raft::handle(raft_event::flush event) {
  if (is_leader())
    leading()->flush(event.lease_time);
}

void raft::handle(raft_event::check_time) {
  if (is_leader() && !leading()->keep_time())
    peer_.out.refused = refusal::no_leader;
}

void raft::handle(const raft_event::evaluated& event) {
  if (is_leader())
    leading()->handle(event);
}

void raft::handle(raft_event::yield event) {
  if (is_leader())
    static_cast<void>(leading()->hand_over(nobody, event.applied));
}

void raft::handle(raft_event::restart_replicator event) {
  if (is_leader())
    leading()->restart_replicator(event.follower);
}

void raft::handle_always(const raft_event::propose& event) {
  peer_.out.refused = serves() ? leading()->propose(event.block, event.has_requests) : why_not_served();
}

void raft::handle_always(raft_event::gather event) {
  peer_.out.refused = serves() ? leading()->gather(event.command) : why_not_served();
}

void raft::handle_always(const raft_event::read& event) {
  peer_.out.refused = serves() ? leading()->read(event) : why_not_served();
}

void raft::handle_always(const hand_over& request) {
  peer_.out.why_not = is_leader() ? leading()->hand_over(request.to) : "this node does not lead";
}

void raft::handle_always(const change_request& request) {
  peer_.out.change = serves() ? leading()->change_members(request) : change_step{.why = "the leader is changing"};
}

} // namespace troupe
