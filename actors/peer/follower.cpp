#include "actors/peer/follower.hpp"

#include "actors/peer/append.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::role {

namespace {

bool holds_commands(const std::vector<entry_batch>& batches) {
  for (const auto& batch : batches)
    for (const auto entry : batch)
      if (entry.kind == entry_kind::command || entry.kind == entry_kind::piece)
        return true;
  return false;
}

std::size_t bytes_of(const std::vector<entry_batch>& batches) {
  std::size_t bytes = 0;
  for (const auto& batch : batches)
    bytes += batch.size_bytes();
  return bytes;
}

} // namespace

// A peer stays a follower as long as its leader's requests arrive (§5.2). One that it refuses counts, too.
void follower::note_leader_contact(peer_id id) {
  if (peer_.leader != id)
    watch_leader(id);
  peer_.set_leader(id);
  leader_contact_at_ = peer_.awake_time();
  peer_.timer.restart(peer_.now);
}

// If that leader dies, all voters notice at once. They run in the order of their ids, so that the votes do not split.
// The groups of a host each have another order, so that one survivor does not win them all.
void follower::watch_leader(peer_id id) {
  const auto runs_earlier = [&](peer_id each) {
    return peer_.place_of(each) < peer_.place_of(peer_.self) && each != id && peer_.members().is_voter(each);
  };
  peer_.watch.follow(id, static_cast<unsigned>(std::ranges::count_if(peer_.members().members(), runs_earlier)));
}

// Steps 2 to 5 of the receiver of AppendEntries (Figure 2, §5.3). `plan_append` compares the logs, and changes nothing.
//
// A follower cuts its log only at a conflict: its present leader sends an entry whose index it has with another term.
// That entry goes, with all after it. None of them is committed, because a leader has all committed entries (§5.4).
// A log that is merely longer than the request stays. For example, a request with entries 5 to 7 is acknowledged,
// and then a delayed one arrives with only entry 5. A cut after 5 would lose two entries that the leader has counted.
// A snapshot follows the same rule: `snapshot_receiver::install` keeps the later entries unless they conflict.
void follower::append(const append_entries& request, append_reply reply) {
  auto& disk = peer_.disk;
  follow_log_time(request);
  if (!request.batches.empty() && (disk.is_congested() || !peer_.unwritten.has_room(bytes_of(request.batches)))) {
    // Too much already waits for the disk. The refusal names the durable end, so the leader resends from there.
    reply.last = disk.durable_last();
    disk.send(reply);
    return;
  }

  // 2. Refuse unless the log has the request's previous entry. `conflict` lets the leader skip a whole term.
  const auto plan = plan_append(peer_.log, request);
  if (!plan.consistent || lacks_room_for(plan.fresh)) {
    reply.conflict = plan.conflict;
    disk.send(reply);
    return;
  }

  // 3 and 4. Delete from the first conflict on, and append what is new.
  if (plan.truncate_from)
    peer_.cut(*plan.truncate_from);
  for (const auto& batch : plan.fresh)
    peer_.append(batch);
  reply.last = peer_.log.last_index();

  // 5. Commit what the leader has committed, as far as this request has matched. Later entries may be another leader's.
  // For example, this log ends at 9, and a request matches up to 7 with commit index 9. Only 7 is committed here.
  auto commit = std::min(request.commit, plan.proven);
  if (TROUPE_MUTANT(commits_unmatched))
    commit = std::min(request.commit, reply.last);
  peer_.set_commit(commit);

  const auto durable = std::min(plan.proven, disk.durable_last());
  note_if_up_to_date(request);
  finish_repair(request.repair, durable);

  // The reply, too, acknowledges only what has matched. It leaves once those entries are durable.
  reply.success = true;
  reply.match = plan.proven;
  if (TROUPE_MUTANT(acknowledges_unmatched))
    reply.match = reply.last;
  if (request.batches.empty()) // A heartbeat's reply must not wait for a slow disk, or the leader would step down.
    reply.match = durable;
  disk.send(reply, rests_on::log_up_to(reply.match));
}

void follower::follow_log_time(const append_entries& request) {
  if (request.number != 0) // Number 0 is a heartbeat that the link has made up while a large message arrives.
    peer_.clock.follow(request.about.term, request.times.log_time, request.times.clock_error, peer_.now);
}

// A full disk refuses only commands. The entry that opens a term still fits, so a new leader can commit, and read.
bool follower::lacks_room_for(const std::vector<entry_batch>& fresh) const {
  return peer_.room.is_full && holds_commands(fresh);
}

// A new leader's commit index may lag until it has committed in its own term (§8). Only then does it show all commits.
void follower::note_if_up_to_date(const append_entries& request) {
  if (request.commit != peer_.commit || peer_.log.term_at(peer_.commit) != peer_.term())
    return;
  peer_.up_to_date_at = peer_.now;
  peer_.confirm(request.times.confirmed); // The request may have waited long in a socket.
}

// A peer that has lost entries votes again once it has all that it may have acknowledged. See `leader::begin_repair`.
// They must be durable here, and committed, so that no later leader can cut them again.
void follower::finish_repair(const repair& goal, log_index durable) {
  const bool is_for_this_loss = peer_.vote.lost != 0 && goal.lost == peer_.vote.lost;
  const auto reached = std::min(durable, peer_.commit);
  if (!is_for_this_loss || reached < goal.until)
    return;
  peer_.vote.lost = 0;
  peer_.info("event=repaired index=", reached);
}

// Leader stickiness only prevents needless elections. No read relies on it: each needs a quorum's reply or promise.
bool follower::is_loyal() const {
  return leader_contact_at_ && peer_.awake_time() - *leader_contact_at_ < peer_.options.times.election_timeout_min
      && !peer_.watch.is_dead(peer_.now);
}

instant follower::deadline() const {
  return peer_.leader == nobody ? instant::max() : peer_.watch.runs_at(peer_.may_stand_at());
}

// The paper notices a dead leader only by the election timeout, so each crash of a leader costs clients that long.
// Here the links may show the death sooner. If they are wrong, the voters who still reach it refuse the pre-vote.
next_role follower::tick() {
  if (peer_.now < deadline())
    return {};
  if (peer_.should_defer_election()) {
    peer_.defer_election();
    return {};
  }
  if (!peer_.can_run() || peer_.room.is_full) {
    peer_.watch.stand_aside();
    return {};
  }
  return {next_role::pre_candidate, election_cause::death};
}

} // namespace troupe::role
