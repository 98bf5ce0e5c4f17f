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

} // namespace

void follower::note_leader_contact(peer_id id) {
  const auto runs_earlier = [&](peer_id each) {
    return each < peer_.self && each != id && peer_.members().is_voter(each);
  };
  if (peer_.leader != id)
    peer_.watch.follow(id, static_cast<unsigned>(std::ranges::count_if(peer_.members().members(), runs_earlier)));
  peer_.set_leader(id);
  leader_contact_at_ = peer_.now;
  peer_.timer.restart(peer_.now);
}

void follower::append(const append_entries& request, append_reply reply) {
  auto& disk = peer_.disk;
  if (request.number != 0) // A link generates requests with number 0 while a large message arrives.
    peer_.clock.follow(request.about.term, request.times.log_time, request.times.clock_error, peer_.now);
  if (disk.is_congested() && !request.batches.empty()) { // The disk hangs. The leader goes back to what is durable.
    reply.last = disk.durable_last();
    return disk.send(reply);
  }
  const auto plan = plan_append(peer_.log, request);
  if (!plan.consistent
      || (peer_.room.is_full && holds_commands(plan.fresh))) { // The entry that opens a term still fits.
    reply.conflict = plan.conflict;
    return disk.send(reply);
  }
  if (plan.truncate_from)
    peer_.cut(*plan.truncate_from);
  for (const auto& batch : plan.fresh)
    peer_.append(batch);
  reply.last = peer_.log.last_index();
  // Entries after those that the request matched may be another leader's. They are neither committed nor acknowledged.
  // For example, this log ends at 9, and a request matches up to 7 with commit index 9. Only 7 is committed here.
  peer_.set_commit(std::min(request.commit, TROUPE_MUTANT(commits_unmatched) ? reply.last : plan.proven));
  if (request.commit == peer_.commit && peer_.log.term_at(peer_.commit) == peer_.term()) {
    peer_.up_to_date_at = peer_.now;
    peer_.confirm(request.times.confirmed); // The request may have waited long in a socket.
  }
  const auto durable = std::min(plan.proven, disk.durable_last());
  if (const auto there = std::min(durable, peer_.commit);
      peer_.vote.lost != 0 && request.repair.lost == peer_.vote.lost && there >= request.repair.until) {
    peer_.vote.lost = 0; // The log again has all that this peer may have acknowledged.
    peer_.info("event=repaired index=", there);
  }
  reply.success = true;
  // A heartbeat's reply does not wait for the disk, so it names only what is durable already.
  reply.match = request.batches.empty() ? durable : TROUPE_MUTANT(acknowledges_unmatched) ? reply.last : plan.proven;
  disk.send(reply, rests_on::log_up_to(reply.match));
}

// Leader stickiness only prevents needless elections. No read relies on it: each needs a quorum's reply or promise.
bool follower::is_loyal() const {
  return leader_contact_at_ && peer_.now - *leader_contact_at_ < peer_.options.times.election_timeout_min
      && !peer_.watch.is_dead(peer_.now);
}

instant follower::deadline() const {
  return peer_.leader == nobody ? instant::max() : peer_.watch.runs_at(peer_.may_stand_at());
}

next_role follower::tick() {
  if (peer_.now < deadline() || peer_.defer_election())
    return {};
  if (peer_.can_run() && !peer_.room.is_full)
    return {next_role::pre_candidate, election_cause::death};
  peer_.watch.stand_aside();
  return {};
}

} // namespace troupe::role
