#include "actors/peer/leader.hpp"

#include "messages/disk_space.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"
#include "troupe/assert.hpp"

namespace troupe::role {

// A new leader knows nothing of its followers' logs. So matchIndex is 0, and each replicator first tries the end of the
// leader's log (§5.3). Replicators send the AppendEntries and the heartbeats, and keep nextIndex.
leader::leader(raft_state& peer) : peer_{peer} {
  for (const auto id : peer_.members().members()) {
    if (id == peer_.self)
      continue;
    auto& one = followers_.emplace(id, fresh_follower(1)).first->second;
    if (peer_.rolled_back.contains(id))
      continue;
    one.sent_at = peer_.now;
    one.contact_at = peer_.awake_time(); // The follower gets an election timeout to answer, before `tick` misses it.
  }
  peer_.out.followers_changed = true;
  peer_.set_leader(peer_.self);
  static_cast<void>(keep_time());
  // Older entries and all reads wait for a commit in this term. A no-op provides that commit (§8).
  // The course's tests turn it off, because they expect their first command at index 1.
  if (peer_.options.term_start_no_op)
    log_.append(single_entry(entry_kind::no_op));
}

follower_progress leader::fresh_follower(std::uint32_t incarnation) const {
  return {incarnation, peer_.log.last_position(), {peer_.backlog, peer_.now}};
}

void leader::end(refusal why) {
  for (const auto ticket : reads_.abandon())
    peer_.out.failed_reads.push_back({ticket, why});
  for (const auto& each : pair_reads_)
    peer_.out.failed_reads.push_back({each.ticket, why});
  peer_.up_to_date_at = up_to_date_at(peer_.now);
  if (const auto at = confirmed_at(peer_.now))
    peer_.confirm(*at);
  peer_.out.leadership_ended = peer_.commit;
  peer_.out.followers_changed = true;
  peer_.timer.restart(peer_.now); // A leader's election timer does not run.
}

// -- commands (§5.3) -------------------------------------------------------------------------------------------------

// A leader appends a client's command to its own log first. It never changes or deletes an entry there (Figure 3).
std::optional<refusal> leader::propose(entry_block block, bool has_requests) {
  const auto why = prepare_append(block_size::of(block));
  if (!why)
    log_.append(std::move(block), has_requests);
  return why;
}

std::optional<refusal> leader::gather(std::string_view command) {
  const auto why = prepare_append(block_size::of(command));
  if (!why)
    log_.gather(command);
  return why;
}

// Returns why a block of entries is refused, if it is.
// The paper has no limits. But while commits are slower than clients, uncommitted entries would fill the memory.
std::optional<refusal> leader::prepare_append(block_size size) {
  if (size.proposed > peer_.options.limits.proposal_bytes)
    return refusal::too_large;
  const bool fits_host = peer_.uncommitted.has_room(size.memory) && peer_.unwritten.has_room(size.memory);
  const bool fits_memory = (log_.can_accept(size.memory) && fits_host) || TROUPE_MUTANT(unbounded_uncommitted);
  if (!fits_memory || !has_disk_space_at_quorum())
    return refusal::busy;
  const bool is_time_ready = keep_time();
  if (!is_time_ready)
    return refusal::no_leader;
  return std::nullopt;
}

void leader::handle(const raft_event::evaluated& event) {
  const bool has_new_configuration = log_.append_evaluated(event);
  if (has_new_configuration)
    adopt_configuration();
}

// A command is refused at once if this disk is full, or if full followers leave no connected quorum.
// Otherwise its client would wait for as long as the disks are full. A quorum that is only unreachable is left to
// `tick`.
bool leader::has_disk_space_at_quorum() const {
  const auto has_room = [this](peer_id id) {
    return id == peer_.self || (!followers_.at(id).is_disk_full && is_connected(followers_.at(id)));
  };
  const bool is_any_full = std::ranges::any_of(followers_, [](const auto& each) { return each.second.is_disk_full; });
  return !peer_.room.is_full && (!is_any_full || is_quorum(peer_.members(), has_room));
}

// Entries go to the leader's disk and to the followers at the same time (thesis 10.2.1). `advance` makes that safe.
bool leader::finish_step() {
  pace_.note(std::max(peer_.commit, before_term_), peer_.log.last_index(), peer_.now);
  const bool writes = flushes_ || peer_.disk.has_more_than_entries(peer_.vote);
  auto entries = writes ? peer_.disk.unwritten() : std::vector<entry_batch>{};
  const bool is_prompt = peer_.out.commit_advanced && notices_.note_commit(peer_.is_host_busy, peer_.now);
  if (is_prompt || has_update_ || !entries.empty()) {
    notices_.note_sent();
    peer_.out.news = {send_deadline(), peer_.commit, peer_.log.last_index(), reads_.round(), std::move(entries)};
    peer_.out.news->is_idle = is_idle();
    peer_.out.news->paused = peer_.paused;
    peer_.out.news->time_base = peer_.clock.base();
    peer_.out.news->read_lease = read_lease_.length_for(reads_.round());
  }
  flushes_ = false;
  has_update_ = false;
  return writes;
}

// -- replies and commits (§5.3, §5.4.2) ------------------------------------------------------------------------------

// A stale reply changes nothing: it is dropped, and only shows in the statistics. A reply is stale if its term is
// older, or if it answers a replicator that has been replaced since (`begin_repair` has an example).
//
// For example, node 2 acknowledges index 3 in term 1, and that reply is delayed. The leader restarts without entry 3,
// which it had not synced. It wins term 2, and appends another entry 3. If the old reply counted, the leader would
// commit an entry that only it has.
//
// A reply that is merely late counts, because within a term a follower keeps what it has acknowledged. It can raise
// `match`, and never lowers it. A member's reply of a higher term has already deposed the leader (`raft::admit`).
bool leader::is_current(peer_id id, term_number term, std::uint32_t incarnation) const {
  const auto found = followers_.find(id);
  const bool is_of_this_term = term == peer_.term() || TROUPE_MUTANT(trusts_old_term_reply);
  return is_of_this_term && found != followers_.end() && found->second.incarnation == incarnation;
}

// Drops stale replies, and those of non-members and of followers that were rolled back (`note_rollback`).
// `lost` is usually 0. Otherwise it identifies a loss of entries on the follower's disk, which awaits its repair.
bool leader::admit(const envelope& about, std::uint32_t incarnation, std::uint64_t lost) {
  if (!is_current(about.from, about.term, incarnation) || !peer_.history.hears(about.from)
      || peer_.rolled_back.contains(about.from)) {
    ++peer_.counters.stale_replies_dropped;
    return false;
  }
  auto& one = followers_.at(about.from);
  one.has_hung_up = false;
  if (lost == 0) {
    one.can_vote = true;
    return true;
  }
  // Replies may overtake each other: one that names a known loss may be from before its repair. So `can_vote` stays.
  if (lost == one.repair.lost)
    return true;
  begin_repair(about.from, lost);
  return false;
}

// A reply raises the follower's matchIndex (§5.3). Replies may come in any order, so each mark only rises.
//
// While a large message arrives, the follower's link makes up heartbeats. Their replies show that the follower lives.
// They have no `times`, and so confirm no lease, clock or applied index.
next_role leader::handle(const follower_heard& report) {
  TROUPE_ASSERT(report.match <= peer_.log.last_index(), "a follower proves only what it was sent",
                "peer " + text(report.follower) + " is said to have entry " + text(report.match)
                    + ", and the log ends at " + text(peer_.log.last_index()));
  if (report.is_rolled_back)
    note_rollback(report.follower);
  if (report.is_rolled_back || peer_.rolled_back.contains(report.follower))
    return {};
  auto& one = followers_.at(report.follower);
  if (report.times && report.sent_at >= one.sent_at) // A reply that has waited has an old applied index.
    one.lag.note_reply(report.applied, peer_.applied, peer_.now);
  note_if_spare(one, report); // It compares the report with the marks as they were.
  one.match = std::max(one.match, report.match);
  one.sent_at = std::max(one.sent_at, report.sent_at);
  one.contact_at = std::max(one.contact_at, std::min(report.sent_at - report.paused, peer_.awake_time()));
  one.read_round = std::max(one.read_round, report.read_round);
  one.is_disk_full = report.is_disk_full;
  if (report.times) {
    one.confirmed_at = std::max(one.confirmed_at, report.sent_at);
    note_lease_promise(one, report);
    time_.note_reply(report.follower, *report.times, report.sent_at, one.clock);
  }
  refill_rolled_back();
  return advance();
}

// A leader commits an entry of its own term once a majority has it (§5.3). All entries before it commit with it.
// An entry of an older term is never committed by counting (§5.4.2), because voters compare last terms, not copies.
//
// For example (Figure 8), the leader of term 4 copies entry 2, of term 2, to a majority. That entry is not safe yet:
// a node whose entry 2 has term 3 can still be elected, and overwrite it. Once entry 3, of term 4, is on a majority,
// that node cannot win. Both entries then commit together.
//
// The leader's own copy counts only once it is durable. Otherwise a power cut could leave that entry on a minority.
next_role leader::advance() {
  auto own = peer_.disk.durable_last();
  if (TROUPE_MUTANT(counts_unsynced_entry))
    own = peer_.log.last_index();
  auto held = at_quorum(&follower_progress::match, own);
  if (TROUPE_MUTANT(joint_ignores_old_voters))
    held = majority_value(peer_.members().incoming,
                          [&](auto id) { return id == peer_.self ? own : followers_.at(id).match; });
  bool commits = held > peer_.commit && peer_.log.term_at(held) == peer_.term();
  if (TROUPE_MUTANT(commits_old_term))
    commits = held > peer_.commit;
  if (commits)
    peer_.set_commit(held);
  log_.forget_committed();
  confirm_reads();
  handover_.advance(reads_.size() > 0);
  return advance_change();
}

// A follower is spare if the quorum was complete before its reply came. It then gets fewer and larger requests.
// Those who made up the newest quorum stay needed until a newer one forms: so a quorum is always served at once.
void leader::note_if_spare(follower_progress& one, const follower_heard& report) {
  if (report.match > one.match)
    one.spare.writes = report.match <= peer_.commit && peer_.now >= one.reads_until;
  if (report.read_round > one.read_round)
    one.spare.reads = report.read_round <= acknowledged_round_;
}

// -- reads (§8, thesis 6.4) ------------------------------------------------------------------------------------------

// A read must see each write that was acknowledged before the read began. It needs no log entry, given three things:
//
// 1. The leader has committed in its own term (`own_term_commit`). Its commit index then covers all earlier terms.
// 2. No newer leader had been elected when the read arrived. To prove that, `flush` opens a round after the read:
//    the next AppendEntries carry a new number, and followers echo it. `confirm_reads` waits for a majority of echoes.
//    A newer leader's voters are a majority, too. They have left this term, and so would not echo.
// 3. The state machine has applied the log up to that commit index. The caller waits for this, and then reads.
//
// For example, leader 1 is cut off with x = 1. The others elect node 2, and commit x = 2. Node 1 still takes itself for
// the leader, and would answer 1. But no majority echoes its round, so that read fails.
//
// Two shortcuts prove the second point without a round: `is_confirmed_by_pair`, and a lease (`may_lease`).
std::optional<refusal> leader::read(const raft_event::read& request) {
  if (reads_.size() + pair_reads_.size() >= peer_.options.limits.waiting_reads)
    return refusal::busy;
  note_reading_follower(request.for_follower);
  if (is_confirmed_by_pair(request))
    pair_reads_.push_back({request.ticket, peer_.commit});
  else
    reads_.add(request.ticket, peer_.now);
  read_at_ = peer_.now;
  return std::nullopt;
}

// Returns the commit index, or nothing until an entry of this term is committed. Before that, the index may be too low.
// For example, the old leader commits entry 9, answers its client, and dies. This log has entry 9, at commit index 8.
std::optional<log_index> leader::own_term_commit() const {
  const bool has_committed_in_term = peer_.commit > before_term_;
  if (has_committed_in_term || TROUPE_MUTANT(reads_before_first_commit))
    return peer_.commit;
  return std::nullopt;
}

// All entries since the last flush share one write, and all reads share one round.
// Under a lease, reads need no round. They open one only to renew the lease, which otherwise expires.
void leader::flush(instant lease_time) {
  flushes_ = true;
  const bool takes_lease = reads_.has_fresh() && may_lease();
  const bool is_leased = takes_lease && read_lease_.holds(lease_time);
  const bool needs_round = reads_.has_fresh() && (!is_leased || read_lease_.is_renewal_due(lease_time));
  if (needs_round) {
    reads_.open_round(own_term_commit());
    if (takes_lease)
      read_lease_.request(reads_.round(), lease_time);
    confirm_reads(); // A leader alone is its own quorum.
  }
  if (is_leased)
    confirm_leased_reads();
  confirm_pair_reads();
  has_update_ = needs_round || has_needed_spare_;
  has_needed_spare_ = false;
}

// Confirms the reads whose round a quorum has echoed. The leader counts as an echo of its newest round.
void leader::confirm_reads() {
  if (read_lease_.awaits_promises())
    read_lease_.grant(at_quorum(&follower_progress::lease_round, reads_.round()));
  acknowledged_round_ = at_quorum(&follower_progress::read_round, reads_.round());
  auto round = acknowledged_round_;
  if (TROUPE_MUTANT(reads_without_quorum))
    round = reads_.round();
  peer_.out.confirmed_reads = reads_.confirm(round, own_term_commit());
}

// A follower's read waits for that follower's own log. So it needs new entries without delay, and is not spare.
void leader::note_reading_follower(peer_id id) {
  const auto found = followers_.find(id);
  if (found == followers_.end())
    return;
  auto& one = found->second;
  one.reads_until = peer_.now + peer_.options.times.heartbeat;
  if (one.spare.writes)
    has_needed_spare_ = true;
  one.spare.writes = false;
}

// A follower's request for a read names its term, and so is as good as an echo.
// With three voters, that follower and the leader are a quorum.
// Both were in this term after the read began, so no later term had a leader then.
// See docs/decisions/0046-follower-reads.md.
bool leader::is_confirmed_by_pair(const raft_event::read& request) const {
  const auto follower = request.for_follower;
  if (request.follower_term == term_number{} || !peer_.history.hears(follower) || peer_.rolled_back.contains(follower))
    return false;
  if (request.follower_term != peer_.term() && !TROUPE_MUTANT(any_term_confirms_read))
    return false;
  if (!own_term_commit() && !TROUPE_MUTANT(pair_reads_before_commit))
    return false;
  if (are_members_changing() && !TROUPE_MUTANT(pair_reads_during_change))
    return false;
  const auto is_of_pair = [&](peer_id id) { return id == peer_.self || id == follower; };
  return is_quorum(peer_.members(), is_of_pair) || TROUPE_MUTANT(any_pair_confirms_read);
}

void leader::confirm_pair_reads() {
  peer_.out.confirmed_reads.insert(peer_.out.confirmed_reads.end(), pair_reads_.begin(), pair_reads_.end());
  pair_reads_.clear();
}

// With a lease, a quorum has promised to elect nobody for a short time. Reads need no round until then (thesis 6.4.1).
// That trusts the rates of the clocks, so leases are off by default. See `read_lease`.
// There is no lease while members change, because the voters who have promised may cease to be a quorum.
// A transfer ends it, too: see `ask_successor`.
bool leader::may_lease() const {
  if (!read_lease_.is_enabled() || !has_feature(peer_.levels.in_force, feature::read_leases) || !own_term_commit())
    return false;
  return !are_members_changing() || TROUPE_MUTANT(lease_during_member_change);
}

// One promise makes no lease. `confirm_reads` grants it, once a quorum has promised.
void leader::note_lease_promise(follower_progress& one, const follower_heard& report) {
  if (read_lease_.is_granted_by(report.times->lease))
    one.lease_round = std::max(one.lease_round, report.read_round);
  if (TROUPE_MUTANT(lease_without_quorum))
    read_lease_.grant(one.lease_round);
}

void leader::confirm_leased_reads() {
  peer_.counters.lease_reads += reads_.size();
  auto index = peer_.commit;
  if (TROUPE_MUTANT(lease_read_ignores_commit))
    index = {};
  reads_.confirm_all(index, peer_.out.confirmed_reads);
}

// -- followers that have lost entries --------------------------------------------------------------------------------

// The paper assumes that a disk keeps what it has stored. Here a follower may declare a loss, and `match` then falls.
//
// For example, a follower has acknowledged index 90, and restarts with a log that damage has cut to 70.
// Its first reply names a new loss. So `match` falls to 0, and a new replicator probes.
// An older reply for 90 that arrives later has the old incarnation, and is dropped.
// The follower votes again once all that this log has now is durable and committed there (`follower::finish_repair`).
void leader::begin_repair(peer_id id, std::uint64_t lost) {
  auto& one = followers_.at(id);
  one.can_vote = false;
  one.match = {};
  one.repair = {lost, peer_.log.last_index()};
  peer_.warn("event=follower_lost follower=", id, " repaired_at=", one.repair.until);
  restart_replicator(id);
}

void leader::restart_replicator(peer_id id) {
  if (const auto found = followers_.find(id); found != followers_.end()) {
    peer_.info("event=replicator_restarted follower=", id);
    ++found->second.incarnation;
    found->second.probe_from = peer_.log.last_position();
    peer_.out.followers_changed = true;
    has_update_ = true;
  }
}

// A rollback is a loss that the follower does not know of, as after a revert of its machine to an earlier image.
// Its replicator notices that acknowledged entries are missing. See docs/decisions/0047-slow-parts.md.
//
// The follower may also have forgotten a vote, or a promise. So nothing counts that it has sent, or sends from now on.
// It still gets heartbeats, which keep it from standing for election.
//
// For example, leader 1 of term 7 is paused. Nodes 2 and 3 elect node 3 in term 8, and commit entry 50.
// Then node 2 is reverted to term 7, and node 1 wakes. With node 2's help, node 1 would commit another entry 50.
// Node 1 remembers the rollback after it has stepped down, or node 2 would elect it in term 8.
void leader::note_rollback(peer_id id) {
  if (peer_.rolled_back.contains(id))
    return;
  peer_.rolled_back.emplace(id, peer_.now);
  auto& one = followers_.at(id);
  peer_.warn("event=follower_rolled_back follower=", id, " acknowledged=", one.match,
             " why=\"it lacks entries that it has acknowledged, as after a revert of its machine\""
             " remedy=\"it is refilled once all other voters answer; see "
                 + terms().status + "\"");
  one = {one.incarnation, one.probe_from, {peer_.backlog, peer_.now}};
  read_lease_.release();
  refill_rolled_back();
}

// A follower that was rolled back counts again once its forgotten votes are known to be harmless.
// If a later leader exists, one of its voters was not rolled back. That voter has left this term for good.
// So no later leader exists if each such voter has replied in this term since the rollback.
// A voter with a damaged disk is no witness. While members change, another set of voters may have held an election.
void leader::refill_rolled_back() {
  auto& suspects = peer_.rolled_back;
  if (suspects.empty())
    return;
  const auto noticed_at = std::ranges::max_element(suspects, {}, [](const auto& each) { return each.second; })->second;
  const auto is_suspect = [&](peer_id id) { return suspects.contains(id); };
  const bool have_all_answered = std::ranges::all_of(followers_, [&](const auto& each) {
    const auto& [id, one] = each;
    return is_suspect(id) || !peer_.members().is_voter(id) || (one.can_vote && one.confirmed_at > noticed_at);
  });
  const bool is_harmless = have_all_answered && !are_members_changing() && !is_quorum(peer_.members(), is_suspect);
  if (!is_harmless && !TROUPE_MUTANT(rollback_refilled_at_once))
    return;
  for (const auto& each : suspects)
    restart_replicator(each.first);
  suspects.clear();
}

// -- staying leader --------------------------------------------------------------------------------------------------

// A leader that no quorum has answered for an election timeout steps down (thesis 6.2).
// For example, leader 1 can send, but receives nothing. It commits nothing, and its heartbeats prevent an election.
next_role leader::tick() {
  const auto now = peer_.now;
  const auto& times = peer_.options.times;
  has_update_ = notices_.take_due(now);
  if (now < looks_at_)
    return {};
  looks_at_ = is_idle() ? next_idle_beat(now, times.idle_heartbeat) : now + times.heartbeat;
  const auto awake = peer_.awake_time();
  bool has_quorum = at_quorum(&follower_progress::contact_at, awake) > awake - times.election_timeout_max;
  if (TROUPE_MUTANT(no_check_quorum))
    has_quorum = true;
  const bool is_stalled = now >= send_deadline();
  if (is_stalled || !has_quorum) {
    peer_.warn("event=step_down reason=", is_stalled ? "disk_stalled" : "no_quorum");
    return {next_role::follower};
  }
  const auto next = yield_if_full();
  if (next.what != next_role::same)
    return next;
  expire_reads();
  renew_recent_commit();
  static_cast<void>(keep_time());
  measure_followers();
  has_update_ = true; // The update renews the replicators' `send_deadline`, so their heartbeats go on.
  handover_.advance(reads_.size() > 0);
  return {};
}

change_step leader::hand_over(const troupe::hand_over& request) {
  auto step = handover_.begin(request);
  handover_.advance(reads_.size() > 0);
  return step;
}

// A leader with a full disk refuses all commands, and its heartbeats keep the others from replacing it.
// So it steps down as soon as a successor is ready. Each tick looks again.
next_role leader::yield_if_full() {
  const bool is_at_limit = is_resource_limit(peer_.room.cause);
  const auto reason = is_at_limit ? handover_reason::resource_limit : handover_reason::disk_full;
  const auto next = peer_.room.is_full ? handover_.resign(reason) : nobody;
  if (next == nobody)
    return {};
  peer_.warn(is_at_limit ? "event=step_down reason=resource_limit heir=" : "event=step_down reason=disk_full heir=",
             next, " cause=", std::string{name_of(peer_.room.cause)});
  return {next_role::follower};
}

void leader::expire_reads() {
  for (const auto ticket : reads_.expire(peer_.now - peer_.options.client_deadline))
    peer_.out.failed_reads.push_back({ticket, refusal::not_ready});
}

// Under load, a healthy follower may always lack the newest commit. So `is_caught_up` asks for a slightly older one.
void leader::renew_recent_commit() {
  if (peer_.now - recent_commit_at_ < peer_.options.times.election_timeout_min)
    return;
  recent_commit_ = std::max(recent_commit_, peer_.commit);
  recent_commit_at_ = peer_.now;
}

void leader::measure_followers() {
  for (auto& [id, one] : followers_) {
    one.clock.error = peer_.clock.error_of(id, peer_.now);
    one.lag.note_commit(peer_.commit, peer_.now);
  }
}

// The follower's process may have ended. So no transfer begins, and pauses the clients, until it replies again.
void leader::note_closed_link(peer_id id) {
  if (!followers_.contains(id))
    return;
  followers_.at(id).has_hung_up = true;
  followers_.at(id).lag = {peer_.backlog, peer_.now};
}

// Replicators send nothing after this time, so a leader whose disk hangs is replaced. A full disk does not count:
// the leader still answers reads, and transfers leadership as soon as a follower has disk space.
// Nor does a stall count if the others are no quorum, as in a group of one or two. They could elect nobody.
instant leader::send_deadline() const {
  const auto usual = peer_.now + peer_.options.times.election_timeout_min;
  const auto stalls_at = peer_.disk_stalls_at();
  if (peer_.room.is_full || stalls_at >= usual)
    return usual;
  if (TROUPE_MUTANT(leader_blames_own_disk))
    return stalls_at;
  const bool is_replaceable = is_quorum(peer_.members(), [this](peer_id id) { return id != peer_.self; });
  return is_replaceable ? std::min(usual, pace_.gives_up_at(stalls_at, peer_.disk.durable_last())) : usual;
}

std::optional<instant> leader::up_to_date_at(instant now) const {
  return own_term_commit() ? at_quorum(&follower_progress::sent_at, now) : peer_.up_to_date_at;
}

std::optional<instant> leader::confirmed_at(instant now) const {
  return own_term_commit() ? std::optional{at_quorum(&follower_progress::confirmed_at, now)} : std::nullopt;
}

log_index leader::least_connected_match() const {
  auto least = peer_.log.last_index();
  for (const auto& [id, one] : followers_)
    if (is_connected(one))
      least = std::min(least, one.match);
  return least;
}

// Waking up is nearly all that an idle node does. A member that is late or behind gets heartbeats as usual.
bool leader::is_idle() const {
  const auto& times = peer_.options.times;
  const auto asked_at = std::max(read_at_, log_.appended_at());
  if (times.idle_heartbeat <= times.heartbeat || peer_.now - asked_at < times.election_timeout_max
      || handover_.reason())
    return false;
  return std::ranges::all_of(followers_, [&](const auto& each) {
    return each.second.match == peer_.log.last_index()
        && each.second.contact_at > peer_.awake_time() - times.election_timeout_min;
  });
}

} // namespace troupe::role
