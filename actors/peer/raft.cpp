#include "actors/peer/raft.hpp"

#include "actors/log_quotes.hpp"
#include "actors/peer/append.hpp"
#include "actors/peer/vote.hpp"
#include "messages/disk_space.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "troupe/assert.hpp"

namespace troupe {

namespace {

// Returns whether a correct leader could have sent the piece.
bool is_well_formed(const install_snapshot& piece) {
  const bool names_an_entry = piece.at.index > log_index{} && piece.at.term <= piece.about.term;
  const bool lies_within_snapshot = piece.size_bytes > 0 && piece.offset + piece.bytes.size() <= piece.size_bytes;
  return names_an_entry && lies_within_snapshot;
}

} // namespace

// Term, vote and log must be on the disk before a peer responds (Figure 2, persistent state).
// Handlers only change memory, and queue messages. Here the changes become one write, and the messages wait for it.
//
// For example, node 2 votes for node 1 in term 5, and loses power. If its reply had left before the write, node 2
// could restart, and vote for node 3. Term 5 would have two leaders.
raft_output& raft::finish_step() {
  if (phase_ != phase::active)
    return peer_.out;
  receiver_.finish_step();
  bool writes_now = true;
  if (is_leader()) // Its new entries wait for `flush`, so that all that arrives together is one write.
    writes_now = leading()->finish_step();
  if (writes_now)
    peer_.disk.write(peer_.group, peer_.vote, peer_.log.last_index(), peer_.now, peer_.out.writes);
  if (peer_.host) {
    peer_.uncommitted.set(is_leader() ? leadership()->log().open_bytes() : 0);
    peer_.unwritten.set(peer_.disk.pending_bytes());
  }
  peer_.disk.release(peer_.out.send);
  if (awaits_own_vote())
    peer_.timer.note_vote_pending(peer_.now);
  else
    peer_.timer.note_vote_durable(peer_.now, peer_.leader != nobody);
  return peer_.out;
}

// A peer begins as a follower (§5.2), also if it led before its restart.
void raft::handle_always(raft_event::begin) {
  if (phase_ != phase::made)
    return;
  phase_ = phase::active;
  peer_.began_at = peer_.now;
  peer_.timer.begin(peer_.now);
  peer_.backlog.note_commit(peer_.commit, peer_.now);
  // A promise of a read lease is not on the disk. So the peer assumes that it has just made the longest one.
  // A host's new group need not wait: a promise leaves only once its term is durable.
  const bool is_new_on_host = peer_.is_paced && peer_.term() == term_number{};
  if (peer_.may_promise() && !is_new_on_host && !TROUPE_MUTANT(votes_right_after_start))
    peer_.promise.make(longest_read_lease, peer_.now);
  peer_.info("event=begin term=", peer_.term(), " last=", peer_.log.last_index());
  if (peer_.vote.lost != 0)
    peer_.warn("event=no_say loss=", peer_.vote.lost);
  peer_.out.install = peer_.snapshot;
}

void raft::handle_always(raft_event::stop) {
  phase_ = phase::stopped;
  peer_.uncommitted.set(0);
  peer_.unwritten.set(0);
  become({next_role::follower});
}

void raft::join_host(std::shared_ptr<const host_state> host) {
  peer_.host = std::move(host);
  if (peer_.group == group_id{}) // The catalog always has room.
    return;
  peer_.uncommitted.join(peer_.host->uncommitted);
  peer_.unwritten.join(peer_.host->unwritten);
}

void raft::leave_host() {
  peer_.uncommitted.leave();
  peer_.unwritten.leave();
}

void raft::set_applied(log_index index, std::optional<std::int64_t> time_offset) {
  peer_.applied = std::max(peer_.applied, index);
  peer_.backlog.note_applied(peer_.applied);
  if (time_offset)
    peer_.clock.note_offset(*time_offset);
}

void raft::trim_unneeded_log(log_index applied) {
  const auto most_bytes = std::min(small_window_bytes, peer_.options.limits.log_window_bytes);
  if (peer_.log.window_bytes() <= most_bytes)
    return;
  const auto replicated = is_leader() ? leadership()->least_connected_match() : applied;
  peer_.log.trim(most_bytes, std::min({applied, replicated, peer_.disk.durable_last()}).next());
}

// -- terms and roles (§5.1) ------------------------------------------------------------------------------------------

// Only a member's term counts. Otherwise a late reply of a removed node, or of a replaced disk, could depose the
// leader. `history.hears(id)` is that test: `id` is a committed member, and its link leads to that member's present
// disk.
bool raft::has_higher_term(const envelope& about) const {
  return about.term > peer_.term() && peer_.history.hears(about.from);
}

// A higher term, in a request or in a reply, makes a peer of any role a follower (§5.1). Only that frees its vote.
// A promise of a read lease stays, because the old leader may not know of the new term.
void raft::adopt_higher_term(const envelope& about) {
  peer_.vote.current_term = about.term;
  peer_.vote.voted_for = nobody;
  if (TROUPE_MUTANT(higher_term_ends_promise))
    peer_.promise = {};
  become({next_role::follower});
}

// Changes the role (Figure 4). A peer that steps down keeps its vote. Otherwise it could vote twice in one term.
void raft::become(next_role next) {
  if (next.what == next_role::same || (next.what == next_role::pre_candidate && !take_turn()))
    return;
  if (is_leader())
    leading()->end(why_not_served());
  // The only voter of a group wins its pre-vote at once, and goes on to the election.
  while (next.what == next_role::pre_candidate || next.what == next_role::candidate)
    next = become_candidate(next);
  if (next.what == next_role::leader) {
    role_.emplace<role::leader>(peer_);
  } else if (next.what == next_role::follower) {
    role_.emplace<role::follower>(peer_);
    peer_.set_leader(nobody);
    if (TROUPE_MUTANT(step_down_frees_vote))
      peer_.vote.voted_for = nobody;
  }
}

next_role raft::become_candidate(next_role next) {
  const bool is_pre_vote = next.what == next_role::pre_candidate;
  auto open = is_pre_vote && is_candidate() ? candidacy()->open_election() : std::nullopt;
  role_.emplace<role::candidate>(peer_, is_pre_vote, next.cause, std::move(open));
  return campaigning()->start();
}

// Another node has reported a committed configuration that this log lacks. So the peer would count the wrong voters.
void raft::handle_always(const linked_members& linked) {
  peer_.history.hear(linked);
  if ((is_leader() || is_candidate()) && peer_.history.is_behind()) {
    peer_.warn("event=step_down reason=newer_members");
    become({next_role::follower});
  }
}

// -- when an election starts (§5.2) ----------------------------------------------------------------------------------

instant raft::next_deadline() const {
  if (phase_ != phase::active || (turn_ == turn::awaited && !is_leader()))
    return instant::max();
  const auto of_role = std::visit([](const auto& each) { return each.deadline(); }, role_);
  return is_leader() ? of_role : std::min(of_role, election_deadline());
}

// One timer serves all roles. For a follower and a candidate, the election timeout goes first.
void raft::handle(raft_event::tick) {
  if (is_leader())
    become(leading()->tick());
  else if (peer_.now >= election_deadline())
    handle_election_timeout();
  else if (is_candidate())
    become(campaigning()->tick());
  else
    become(following()->tick());
}

// For example, all machines stand still for 6 s. No leader has lost its followers, and no follower its leader.
// A leader that has paused alone learns of its successor from the first reply. Reads, leases and log time keep to the
// real clock, so no safety rule depends on this.
void raft::handle_always(raft_event::paused event) {
  peer_.paused += event.span;
  peer_.timer.postpone(event.span);
  peer_.disk.postpone(event.span, peer_.now);
  if (is_candidate())
    campaigning()->postpone(event.span);
  if (event.span < peer_.options.times.election_timeout_min / 2)
    return;
  peer_.counters.longest_pause = std::max(peer_.counters.longest_pause, event.span);
  if (peer_.group == group_id{}) // A node's other groups have had the same pause.
    peer_.warn("event=paused ms=", event.span / std::chrono::milliseconds{1},
               " why=\"the process was stopped, or had no processor\"");
}

// At its election timeout, a follower or candidate starts an election (§5.2). Here a pre-vote comes first (thesis 9.6).
// In the cases below, the peer waits instead. Waiting is always safe: it can only delay the next leader.
void raft::handle_election_timeout() {
  // The last election still waits for this disk. A new term would void it, so slow disks would never elect anybody.
  if (peer_.leader == nobody && awaits_own_vote()) {
    peer_.timer.restart(peer_.now);
    return;
  }
  if (peer_.can_run() && peer_.should_defer_election()) {
    peer_.defer_election();
    return;
  }
  const bool skips_election = turn_ != turn::given && note_timeout_if_full(); // A turn is for a counted timeout.
  if (skips_election || !peer_.can_run()) {
    peer_.timer.restart(peer_.now);
    peer_.set_leader(nobody); // Clients are refused until a leader makes contact.
    return;
  }
  next_role next{next_role::pre_candidate};
  if (TROUPE_MUTANT(no_pre_vote))
    next.what = next_role::candidate;
  become(next);
}

// Returns whether a pre-vote may begin now. Otherwise the peer asks its host for a turn, and keeps its role meanwhile.
bool raft::take_turn() {
  if (!peer_.is_paced || turn_ == turn::given) {
    turn_ = turn::none;
    return true;
  }
  if (std::exchange(turn_, turn::awaited) == turn::none)
    peer_.out.campaign = {.wants_turn = true};
  return false;
}

// Another member may have won meanwhile. The turn then goes back unused.
void raft::handle(raft_event::campaign_turn) {
  turn_ = turn::given;
  if (!is_leader())
    handle(raft_event::tick{});
  if (std::exchange(turn_, turn::none) == turn::given)
    peer_.out.campaign = {.wants_turn = false};
}

// Returns whether a full disk makes the peer skip this election. As leader it could accept no commands.
// It still runs at every third timeout, because it may have the only log that can win.
bool raft::note_timeout_if_full() {
  if (!peer_.room.is_full)
    return false;
  ++timeouts_while_full_;
  return timeouts_while_full_ % 3 != 0;
}

// The leader hands over, so this peer starts an election without timeout or pre-vote (thesis 3.10).
void raft::handle(const timeout_now& request) {
  const bool is_from_leader = request.about.term == peer_.term() && request.about.from == peer_.leader;
  if (is_from_leader && peer_.can_run())
    become({next_role::candidate, election_cause::handover});
}

// The links may show that the leader's process has ended. A follower then need not wait for its timeout.
void raft::handle_always(const link_sighting& seen) {
  peer_.watch.note(seen, peer_.now);
  if (is_leader() && seen.what == link_sight::inward_closed)
    leading()->note_closed_link(seen.peer);
  else if (is_follower())
    become(following()->tick());
}

// -- votes (Figure 2, RequestVote) -----------------------------------------------------------------------------------

void raft::handle(const request_vote& request) {
  if (request.pre_vote)
    last_refusal_ = grant_pre_vote(request);
  else
    last_refusal_ = grant_vote(request);
  reply_to_candidate(request, last_refusal_);
  if (is_candidate())
    campaigning()->note_rival(request);
}

// A peer votes for one candidate per term, the first who asks (§5.2). That candidate's log must be at least as
// up-to-date as its own (§5.4.1): the later last term wins, and with equal terms the longer log. `may_grant_vote`
// checks both, and refuses an older term (§5.1).
//
// A newer term alone wins no vote. The peer adopts that term, and still refuses, if:
//
// * The candidate's log is older. For example, entry 9 is committed on nodes 1 and 2, and node 3's log ends at 8.
//   As leader, node 3 would overwrite entry 9. But each majority includes node 1 or node 2, and both refuse.
// * Its own log is damaged (`can_vote`). If node 2 has lost entry 9, that comparison would let node 3 win.
//
// It refuses without even adopting the term in the three cases of `why_candidate_is_ignored`, below.
std::string_view raft::grant_vote(const request_vote& request) {
  if (const auto why = why_candidate_is_ignored(request); !why.empty())
    return why;
  if (has_higher_term(request.about))
    adopt_higher_term(request.about);
  const auto last_log = peer_.log.last_position();
  if (!peer_.can_vote() || !may_grant_vote(peer_.vote, last_log, request))
    return why_vote_is_refused(peer_.vote, last_log, request);
  peer_.vote.voted_for = request.about.from;
  // Only a granted vote restarts the timer. Otherwise a candidate that cannot win would keep the others from running.
  peer_.timer.restart(peer_.now);
  return {};
}

// Returns why a request for a vote or pre-vote is refused, whatever its term and log. Empty: those two decide.
std::string_view raft::why_candidate_is_ignored(const request_vote& request) const {
  // 1. The candidate is no voter. After any change of members, a learner may ask, too (thesis 4.1).
  // Its log may hold its promotion, which this log still lacks.
  const auto from = request.about.from;
  const bool may_be_voter = peer_.history.committed().version > 0 || peer_.members().is_voter(from);
  if (!peer_.history.hears(from) || !may_be_voter)
    return "the candidate is no voter";

  // The other two cases protect the leader. In a transfer, that leader has asked for the election, and has no lease.
  if (request.transfer)
    return {};

  // 2. A leader is in contact (§6, thesis 4.2.3). For example, only the link between leader 1 and node 3 fails.
  // Node 3 times out. With the vote of node 2, it would depose a leader that a majority still reaches.
  const bool has_leader = is_leader() || (is_follower() && std::get<role::follower>(role_).is_loyal());
  if (has_leader && !TROUPE_MUTANT(no_pre_vote))
    return phrases::leader_exists;

  // 3. This peer has promised a read lease. Until that ends, the old leader answers reads without asking anybody.
  // It would miss a new leader's writes. The promise binds even if that leader seems dead, because links can be wrong.
  bool is_bound = peer_.promise.binds(peer_.now);
  if (TROUPE_MUTANT(dead_leader_ends_promise) && peer_.watch.is_dead(peer_.now))
    is_bound = false;
  if (is_bound)
    return "it has promised a read lease";
  return {};
}

// A pre-vote asks whether this peer would vote (thesis 9.6). It changes neither term nor vote nor election timer.
std::string_view raft::grant_pre_vote(const request_vote& request) {
  const auto last_log = peer_.log.last_position();
  const bool would_vote = peer_.can_vote() && may_grant_pre_vote(peer_.vote, last_log, request);
  if (would_vote)
    peer_.watch.let_run(peer_.now); // This peer defers its own early election, so the votes do not split.
  if (const auto why = why_candidate_is_ignored(request); !why.empty())
    return why;
  if (!would_vote)
    return why_vote_is_refused(peer_.vote, last_log, request);
  return {};
}

void raft::reply_to_candidate(const request_vote& request, std::string_view why_refused) {
  vote_reply reply;
  reply.about = peer_.to(request.about.from);
  reply.round = request.round;
  reply.pre_vote = request.pre_vote;
  reply.granted = why_refused.empty();
  reply.wall_time = peer_.wall_time;
  if (!request.pre_vote)
    peer_.info("event=vote candidate=", request.about.from, " term=", request.about.term,
               reply.granted ? "" : " refused=\"" + std::string{why_refused} + '"');
  peer_.disk.send(reply, rests_on::term_and_vote());
}

// The term in a pre-vote's reply counts, too. For example, node 1 has the newest log, but is in term 1.
// The others are in term 3, and refuse its pre-vote for term 2. Without a leader, only their replies carry that term.
void raft::handle(const vote_reply& reply) {
  bool adopts_term = has_higher_term(reply.about);
  if (TROUPE_MUTANT(ignores_pre_vote_term) && reply.pre_vote)
    adopts_term = false;
  if (adopts_term)
    adopt_higher_term(reply.about);
  else if (is_candidate())
    become(campaigning()->handle(reply));
  else
    ++peer_.counters.stale_replies_dropped;
}

// -- a leader's requests (Figure 2, AppendEntries; Figure 13, InstallSnapshot) ---------------------------------------

// A peer follows the sender of such a request, unless that sender's term is older (§5.1).
// So a candidate gives up when another node has won its term (§5.2).
raft::leader_claim raft::accept_leader(const envelope& about, bool is_well_formed) {
  if (!is_well_formed || !peer_.history.hears(about.from)) {
    ++peer_.counters.malformed_dropped;
    return leader_claim::invalid;
  }
  if (is_leader() && about.term == peer_.term()) { // A term has one leader, unless some node has forgotten its vote.
    peer_.warn("event=second_leader claimant=", about.from, " term=", peer_.term());
    ++peer_.counters.malformed_dropped;
    return leader_claim::invalid;
  }
  if (about.term < peer_.term())
    return leader_claim::outdated;
  if (has_higher_term(about))
    adopt_higher_term(about);
  role_.emplace<role::follower>(peer_);
  following()->note_leader_contact(about.from);
  peer_.rolled_back.clear(); // Another node has been elected since. See `leader::note_rollback`.
  measure_leader_silence(about.term);
  return leader_claim::accepted;
}

void raft::measure_leader_silence(term_number term) {
  const auto [last_term, last_at] = last_heard_;
  auto& longest = peer_.counters.longest_leader_silence;
  longest = last_term == term ? std::max(longest, peer_.now - last_at) : duration::zero();
  last_heard_ = {term, peer_.now};
}

// Step 1 of the receiver in Figure 2 is here, and steps 2 to 5 are in `follower::append`.
void raft::handle(const append_entries& request) {
  const auto claim = accept_leader(request.about, is_well_formed(request));
  if (claim == leader_claim::invalid)
    return;
  auto reply = peer_.reply_to<append_reply>(request);
  reply.last = peer_.log.last_index();
  reply.is_full = peer_.room.is_full;
  reply.times = peer_.times();
  const bool reports_hang = peer_.is_applier_hung && !TROUPE_MUTANT(hung_follower_seems_able);
  reply.applied = reports_hang ? log_index{} : peer_.applied;
  if (claim == leader_claim::outdated) {
    peer_.disk.send(reply); // The refusal names this peer's term, which makes the old leader step down.
    return;
  }
  const bool asks_for_lease = request.times.lease > duration::zero();
  if (asks_for_lease && peer_.may_promise())
    reply.times.lease = peer_.promise.make(request.times.lease, peer_.now);
  following()->append(request, reply);
}

// A follower gets a snapshot if it needs entries that the leader has compacted (§7).
// Step 1 of the receiver in Figure 13 is here, and the others are in `snapshot_receiver`.
void raft::handle(const install_snapshot& piece) {
  const auto claim = accept_leader(piece.about, is_well_formed(piece));
  if (claim == leader_claim::accepted)
    receiver_.handle(piece);
  else if (claim == leader_claim::outdated)
    receiver_.answer(piece, 0); // The reply names this peer's term, and no received bytes.
}

// The answer to a follower's read names a committed entry. If this log has that index with that term, it equals the
// leader's up to there (§5.3, Log Matching). So the read need not wait for the next AppendEntries.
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

// A finished write may complete a majority: the candidate's own vote, or the leader's own copy of an entry.
void raft::handle(const persisted& report) {
  peer_.disk.complete(report.up_to, peer_.term(), peer_.now);
  if (is_candidate())
    become(campaigning()->note_durable());
  else if (is_leader())
    become(leading()->advance());
}

// The disk has become full, or has room again. Missing files are final: later reports do not count.
void raft::handle_always(const disk_room& report) {
  if (report.fault() == peer_.room.fault() || peer_.room.fault() == disk_fault::missing_files)
    return;
  log_room_change(report);
  peer_.room = report;
  timeouts_while_full_ = 0;
  if (is_leader())
    become(leading()->yield_if_full());
}

void raft::log_room_change(const disk_room& report) {
  const bool was_at_limit = is_resource_limit(peer_.room.fault());
  if (!report.is_full)
    peer_.info(was_at_limit ? "event=resource_limit_passed" : "event=disk_has_room");
  else if (is_resource_limit(report.cause))
    peer_.warn("event=resource_limit commands=refused cause=", std::string{name_of(report.cause)});
  else if (report.cause != disk_fault::missing_files)
    peer_.warn("event=disk_full commands=refused cause=", std::string{name_of(report.cause)});
  else if (!report.missing_file.empty()) // Otherwise another group of this node has found the file, and logged it.
    peer_.out.facts.push_back(
        fact::of(fact::weight::error, "event=files_missing file=", in_log_quotes(report.missing_file),
                 " remedy=\"back up now, and do not restart this node; see " + terms().status + "\""));
}

// Each peer compacts its log on its own (§7). It keeps the index and term of the last entry that goes, because the
// next AppendEntries may name that entry as its previous one.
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

// A follower's reply takes three steps. Here its term is checked (§5.1), and `leader::admit` drops it if it is stale.
// Then that follower's replicator matches it with its request. What it proves comes back as `follower_heard`.
void raft::admit(const envelope& about, std::uint32_t incarnation, std::uint64_t lost) {
  if (has_higher_term(about))
    adopt_higher_term(about);
  else if (is_leader())
    peer_.out.is_for_replicator = leading()->admit(about, incarnation, lost);
  else
    ++peer_.counters.stale_replies_dropped;
}

// The term may have changed while the replicator had the reply. So it is checked again.
void raft::handle(const follower_heard& report) {
  if (is_current(report))
    become(leading()->handle(report));
  else
    ++peer_.counters.stale_replies_dropped;
}

void raft::handle(raft_event::flush event) {
  if (is_leader())
    leading()->flush(event.lease_time);
}

void raft::handle(const raft_event::evaluated& event) {
  if (is_leader())
    leading()->handle(event);
}

void raft::handle(raft_event::restart_replicator event) {
  if (is_leader())
    leading()->restart_replicator(event.follower);
}

void raft::handle_always(const raft_event::propose& event) {
  if (serves())
    peer_.out.refused = leading()->propose(event.block, event.has_requests);
  else
    peer_.out.refused = why_not_served();
}

void raft::handle_always(raft_event::gather event) {
  if (serves())
    peer_.out.refused = leading()->gather(event.command);
  else
    peer_.out.refused = why_not_served();
}

void raft::handle_always(const raft_event::read& event) {
  if (serves())
    peer_.out.refused = leading()->read(event);
  else
    peer_.out.refused = why_not_served();
}

void raft::handle_always(const hand_over& request) {
  if (is_leader())
    peer_.out.why_not = leading()->hand_over(request).why;
  else
    peer_.out.why_not = "this node does not lead";
}

void raft::handle_always(const change_request& request) {
  if (serves())
    peer_.out.change = leading()->change_members(request);
  else
    peer_.out.change = change_step{.why = "the leader is changing"};
}

} // namespace troupe
