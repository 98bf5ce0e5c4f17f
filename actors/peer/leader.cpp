#include "actors/peer/leader.hpp"

#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"
#include "messages/text.hpp"
#include "troupe/assert.hpp"

namespace troupe::role {

leader::leader(raft_state& peer) : peer_{peer} {
  for (const auto id : peer_.members().members())
    if (id != peer_.self) {
      followers_[id] = {1, peer_.log.last_position(), peer_.rolled_back.contains(id) ? instant{} : peer_.now};
      followers_[id].backlog = peer_.backlog; // The entries that wait here have waited as long there.
    }
  peer_.out.followers_changed = true;
  peer_.set_leader(peer_.self);
  static_cast<void>(keep_time());
  if (peer_.options.term_start_no_op)
    log_.append(single_entry(entry_kind::no_op));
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

// -- commands and reads ----------------------------------------------------------------------------------------------

std::optional<refusal> leader::why_not_accept(block_size size) {
  if (size.proposed > peer_.options.limits.proposal_bytes)
    return refusal::too_large;
  if ((!log_.can_accept(size.memory) && !TROUPE_MUTANT(unbounded_uncommitted)) || !has_disk_space_at_quorum())
    return refusal::busy;
  if (!keep_time())
    return refusal::no_leader;
  return std::nullopt;
}

std::optional<refusal> leader::propose(entry_block block, bool has_requests) {
  const auto why = why_not_accept(block_size::of(block));
  if (!why)
    log_.append(std::move(block), has_requests);
  return why;
}

std::optional<refusal> leader::gather(std::string_view command) {
  const auto why = why_not_accept(block_size::of(command));
  if (!why)
    log_.gather(command);
  return why;
}

void leader::handle(const raft_event::evaluated& event) {
  if (log_.append_evaluated(event))
    adopt_configuration();
}

// Otherwise clients would wait for as long as disks are full. With no full disk, `tick` notices a lost quorum.
bool leader::has_disk_space_at_quorum() const {
  const auto has_room = [this](peer_id id) {
    return id == peer_.self || (!followers_.at(id).is_disk_full && is_connected(followers_.at(id)));
  };
  const bool is_any_full = std::ranges::any_of(followers_, [](const auto& each) { return each.second.is_disk_full; });
  return !peer_.room.is_full && (!is_any_full || is_quorum(peer_.members(), has_room));
}

std::optional<refusal> leader::read(const raft_event::read& request) {
  if (reads_.size() + pair_reads_.size() >= peer_.options.limits.waiting_reads)
    return refusal::busy;
  if (const auto found = followers_.find(request.for_follower); found != followers_.end()) {
    found->second.reads_until = peer_.now + peer_.options.times.heartbeat;
    has_needed_spare_ = std::exchange(found->second.spare.writes, false) || has_needed_spare_;
  }
  if (is_confirmed_by_pair(request))
    pair_reads_.push_back({request.ticket, peer_.commit});
  else
    reads_.add(request.ticket, peer_.now);
  read_at_ = peer_.now;
  return std::nullopt;
}

// The follower and this leader were both in this term after the read began. If they are a quorum, no later term had a
// leader then. See docs/decisions/0046-follower-reads.md.
bool leader::is_confirmed_by_pair(const raft_event::read& request) const {
  if (request.follower_term == term_number{} || !peer_.history.hears(request.for_follower)
      || peer_.rolled_back.contains(request.for_follower))
    return false;
  const auto is_of_pair = [&](peer_id id) { return id == peer_.self || id == request.for_follower; };
  return (request.follower_term == peer_.term() || TROUPE_MUTANT(any_term_confirms_read))
      && (own_term_commit() || TROUPE_MUTANT(pair_reads_before_commit))
      && (!are_members_changing() || TROUPE_MUTANT(pair_reads_during_change))
      && (is_quorum(peer_.members(), is_of_pair) || TROUPE_MUTANT(any_pair_confirms_read));
}

// Under a lease, a round is opened only to renew it. So a lease ends when no reads come.
void leader::flush(instant lease_time) {
  flushes_ = true;
  const bool takes_lease = reads_.has_fresh() && may_lease();
  const bool is_leased = takes_lease && read_lease_.holds(lease_time);
  has_update_ = (!is_leased || read_lease_.is_renewal_due(lease_time)) && reads_.open_round(own_term_commit());
  if (has_update_ && takes_lease)
    read_lease_.request(reads_.round(), lease_time);
  if (has_update_)
    confirm_reads(); // A leader alone is its own quorum.
  if (is_leased) {
    peer_.counters.lease_reads += reads_.size();
    reads_.confirm_all(TROUPE_MUTANT(lease_read_ignores_commit) ? log_index{} : peer_.commit,
                       peer_.out.confirmed_reads);
  }
  peer_.out.confirmed_reads.insert(peer_.out.confirmed_reads.end(), pair_reads_.begin(), pair_reads_.end());
  pair_reads_.clear();
  has_update_ = std::exchange(has_needed_spare_, false) || has_update_;
}

// While members change, the voters who have promised may cease to be a quorum.
bool leader::may_lease() const {
  return read_lease_.is_enabled() && has_feature(peer_.levels.in_force, feature::read_leases) && own_term_commit()
      && (!are_members_changing() || TROUPE_MUTANT(lease_during_member_change));
}

// Entries go to the leader's disk and to the followers at the same time (thesis 10.2.1).
bool leader::finish_step() {
  pace_.note(std::max(peer_.commit, before_term_), peer_.log.last_index(), peer_.now);
  const bool writes = std::exchange(flushes_, false) || peer_.disk.has_more_than_entries(peer_.vote);
  auto entries = writes ? peer_.disk.unwritten() : std::vector<entry_batch>{};
  if (std::exchange(has_update_, false) || peer_.out.commit_advanced || !entries.empty()) {
    peer_.out.news = {send_deadline(), peer_.commit, peer_.log.last_index(), reads_.round(), std::move(entries)};
    peer_.out.news->is_idle = is_idle();
    peer_.out.news->time_base = peer_.clock.base();
    peer_.out.news->read_lease = read_lease_.length_for(reads_.round());
  }
  return writes;
}

// -- what followers prove --------------------------------------------------------------------------------------------

bool leader::is_current(peer_id id, term_number term, std::uint32_t incarnation) const {
  const auto found = followers_.find(id);
  const bool is_of_this_term = term == peer_.term() || TROUPE_MUTANT(R15);
  return is_of_this_term && found != followers_.end() && found->second.incarnation == incarnation;
}

// Returns whether a follower's reply counts. `lost` identifies a loss of entries that awaits its repair, or is 0.
// For example, a follower has acknowledged index 90, and restarts with a log that damage has cut to 70.
// Its first reply names a new loss. So `match` falls to 0, and a new replicator probes.
// An older reply for 90 that arrives later has the old incarnation, and is dropped.
bool leader::admit(const envelope& about, std::uint32_t incarnation, std::uint64_t lost) {
  if (!is_current(about.from, about.term, incarnation) || !peer_.history.hears(about.from)
      || peer_.rolled_back.contains(about.from)) {
    ++peer_.counters.stale_replies_dropped;
    return false;
  }
  auto& one = followers_.at(about.from);
  one.has_hung_up = false;
  // Replies may overtake each other: one that names a known loss may be from before its repair.
  one.can_vote = lost == 0 || (one.can_vote && lost == one.repair.lost);
  if (lost == 0 || lost == one.repair.lost)
    return true;
  one.match = {}; // The follower may have lost acknowledged entries, even those of replies under way.
  one.repair = {lost, peer_.log.last_index()};
  peer_.warn("event=follower_lost follower=", about.from, " repaired_at=", one.repair.until);
  restart_replicator(about.from);
  return false;
}

void leader::restart_replicator(peer_id id) {
  if (const auto found = followers_.find(id); found != followers_.end()) {
    peer_.info("event=replicator_restarted follower=", id);
    ++found->second.incarnation;
    found->second.probe_from = peer_.log.last_position();
    has_update_ = peer_.out.followers_changed = true;
  }
}

void leader::note_closed_link(peer_id id) {
  if (followers_.contains(id))
    followers_.at(id).has_hung_up = true;
}

next_role leader::handle(const follower_heard& report) {
  TROUPE_ASSERT(report.match <= peer_.log.last_index(), "a follower proves only what it was sent",
                "peer " + text(report.follower) + " is said to have entry " + text(report.match)
                    + ", and the log ends at " + text(peer_.log.last_index()));
  if (report.is_rolled_back)
    note_rollback(report.follower);
  if (report.is_rolled_back || peer_.rolled_back.contains(report.follower))
    return {};
  auto& one = followers_.at(report.follower);
  if (report.times && report.sent_at >= one.sent_at) { // A reply that has waited for the disk has an old index.
    if (one.applied && report.applied > one.applied)
      one.applied_at = peer_.now;
    one.applied = report.applied;
    one.backlog.note_applied(report.applied.value_or(peer_.commit));
  }
  // Those who made up the newest quorum stay needed until a newer one forms: so a quorum is always served at once.
  if (report.match > one.match)
    one.spare.writes = report.match <= peer_.commit && peer_.now >= one.reads_until;
  if (report.read_round > one.read_round)
    one.spare.reads = report.read_round <= acknowledged_round_;
  one.match = std::max(one.match, report.match);
  one.sent_at = std::max(one.sent_at, report.sent_at);
  one.read_round = std::max(one.read_round, report.read_round);
  one.is_disk_full = report.is_disk_full;
  if (report.times) {
    one.confirmed_at = std::max(one.confirmed_at, report.sent_at);
    if (read_lease_.is_granted_by(report.times->lease))
      one.lease_round = std::max(one.lease_round, report.read_round);
    if (TROUPE_MUTANT(lease_without_quorum))
      read_lease_.grant(one.lease_round);
    time_.note_reply(report.follower, *report.times, report.sent_at, one.clock);
  }
  refill_rolled_back();
  return advance();
}

// Only an entry of the leader's own term is committed by counting (§5.4.2). Its own copy counts once it is durable.
//
// For example (Figure 8), the leader of term 4 copies entry 2, of term 2, to a majority. That entry is not safe yet:
// a node whose entry 2 has term 3 can still be elected, and overwrite it. Once entry 3, of term 4, is on a majority,
// that node cannot win. Both entries then commit together.
next_role leader::advance() {
  const auto own = TROUPE_MUTANT(counts_unsynced_entry) ? peer_.log.last_index() : peer_.disk.durable_last();
  auto held = at_quorum(&follower_progress::match, own);
  if (TROUPE_MUTANT(joint_ignores_old_voters))
    held = majority_value(peer_.members().incoming,
                          [&](auto id) { return id == peer_.self ? own : followers_[id].match; });
  if (held > peer_.commit && (peer_.log.term_at(held) == peer_.term() || TROUPE_MUTANT(commits_old_term)))
    peer_.set_commit(held);
  log_.forget_committed();
  confirm_reads();
  advance_transfer();
  return advance_change();
}

std::optional<log_index> leader::own_term_commit() const {
  return peer_.commit > before_term_ || TROUPE_MUTANT(reads_before_first_commit) ? std::optional{peer_.commit}
                                                                                 : std::nullopt;
}

void leader::confirm_reads() {
  if (read_lease_.awaits_promises())
    read_lease_.grant(at_quorum(&follower_progress::lease_round, reads_.round()));
  acknowledged_round_ = at_quorum(&follower_progress::read_round, reads_.round());
  peer_.out.confirmed_reads =
      reads_.confirm(TROUPE_MUTANT(reads_without_quorum) ? reads_.round() : acknowledged_round_, own_term_commit());
}

// -- followers that were rolled back (docs/decisions/0047-slow-parts.md)
// -------------------------------------------------

// The follower may also have forgotten a vote, or a promise. So nothing counts that it has sent, or sends from now on.
// It still gets heartbeats, which keep it from standing for election.
//
// For example, leader 1 of term 7 is paused. Nodes 2 and 3 elect node 3 in term 8, and commit entry 50.
// Then node 2 is reverted to term 7, and node 1 wakes. With node 2's help, node 1 would commit another entry 50.
// Node 1 remembers the rollback after it has stepped down, or node 2 would elect it in term 8.
void leader::note_rollback(peer_id id) {
  if (!peer_.rolled_back.emplace(id, peer_.now).second)
    return;
  auto& one = followers_.at(id);
  peer_.warn("event=follower_rolled_back follower=", id, " acknowledged=", one.match,
             " why=\"it lacks entries that it has acknowledged, as after a revert of its machine\""
             " remedy=\"it is refilled once all other voters answer; see troupe status\"");
  one = {one.incarnation, one.probe_from};
  read_lease_.release();
  refill_rolled_back();
}

// A later term's leader had a quorum, which includes a voter that was not rolled back. That voter never answers in
// this term again. So if all such voters have done so since the rollback, the forgotten votes have elected nobody.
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
  if ((have_all_answered && !are_members_changing() && !is_quorum(peer_.members(), is_suspect))
      || TROUPE_MUTANT(rollback_refilled_at_once))
    for (const auto& each : std::exchange(suspects, {}))
      restart_replicator(each.first);
}

// -- staying leader --------------------------------------------------------------------------------------------------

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

bool leader::is_connected(const follower_progress& one) const {
  return one.sent_at > peer_.now - peer_.options.times.election_timeout_max;
}

// Waking up is nearly all that an idle node does. A member that is late or behind gets heartbeats as usual.
bool leader::is_idle() const {
  const auto& times = peer_.options.times;
  const auto asked_at = std::max(read_at_, log_.appended_at());
  if (times.idle_heartbeat <= times.heartbeat || peer_.now - asked_at < times.election_timeout_max || transfer_)
    return false;
  return std::ranges::all_of(followers_, [&](const auto& each) {
    return each.second.match == peer_.log.last_index() && each.second.sent_at > peer_.now - times.election_timeout_min;
  });
}

next_role leader::tick(bool was_paused) {
  const auto now = peer_.now;
  const auto& times = peer_.options.times;
  if (now < looks_at_)
    return {};
  looks_at_ = is_idle() ? next_idle_beat(now, times.idle_heartbeat) : now + times.heartbeat;
  // A leader that no quorum answers steps down (thesis 6.2).
  const bool has_quorum = at_quorum(&follower_progress::sent_at, now) > now - times.election_timeout_max;
  if (const bool is_stalled = now >= send_deadline(); is_stalled || (!has_quorum && !TROUPE_MUTANT(no_check_quorum))) {
    peer_.warn("event=step_down reason=", was_paused ? "paused" : is_stalled ? "disk_stalled" : "no_quorum");
    return {next_role::follower};
  }
  if (const auto next = yield_if_full(); next.what != next_role::same)
    return next;
  for (const auto ticket : reads_.expire(now - peer_.options.client_deadline))
    peer_.out.failed_reads.push_back({ticket, refusal::not_ready});
  if (now - recent_commit_at_ >= times.election_timeout_min) {
    recent_commit_ = std::max(recent_commit_, peer_.commit);
    recent_commit_at_ = now;
  }
  static_cast<void>(keep_time());
  for (auto& [id, one] : followers_) {
    one.clock.error = peer_.clock.error_of(id, now);
    one.backlog.note_commit(peer_.commit, now);
  }
  has_update_ = true;
  advance_transfer();
  return {};
}

} // namespace troupe::role
