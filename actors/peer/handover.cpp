#include "actors/peer/handover.hpp"

#include "actors/peer/policies/patience.hpp"
#include "messages/mutant_names.hpp"
#include "messages/terms.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::role {

namespace {

/// Returns whether this leader is about to end in any case. Any successor is then better than none.
bool is_forced(handover_reason reason) {
  return reason >= handover_reason::stopping;
}

/// Returns whether the leader could as well stay. Such handovers must be rare, because each one pauses the group.
bool is_optional(handover_reason reason) {
  return reason != handover_reason::requested && !is_forced(reason);
}

const char* name_of(handover_reason reason) {
  switch (reason) {
  case handover_reason::requested: return "requested";
  case handover_reason::placement: return "placement";
  case handover_reason::apply_behind: return "apply_behind";
  case handover_reason::snapshot_damaged: return "snapshot_damaged";
  case handover_reason::stopping: return "stopping";
  case handover_reason::evaluation_stuck: return "evaluation_stuck";
  case handover_reason::disk_full: return "disk_full";
  case handover_reason::resource_limit: return "resource_limit";
  case handover_reason::removed: return "removed";
  }
  return "";
}

} // namespace

// -- the choice of a successor ---------------------------------------------------------------------------------------

bool handover::could_lead(peer_id id) const {
  const auto& one = followers_.at(id);
  return peer_.members().is_voter(id) && !one.is_disk_full && one.can_vote && one.is_connected(peer_);
}

// Raft compares only logs. But a member with a whole log may have a state machine that hangs, and answer no client.
bool handover::is_fit(peer_id id, handover_reason reason) const {
  const auto& one = followers_.at(id);
  const auto lag = one.lag.at(peer_.now);
  const bool needs_snapshot = one.match < peer_.log.base().index;
  if (is_optional(reason) && needs_snapshot)
    return false;
  if (reason == handover_reason::apply_behind && !TROUPE_MUTANT(handover_bounces))
    return is_far_behind(peer_.lag(), lag, peer_.options);
  return !is_far_behind(lag, peer_.lag(), peer_.options) || TROUPE_MUTANT(successor_far_behind);
}

// With a shorter log, the successor could lose the election (§5.4.1).
bool handover::is_ready(peer_id id, handover_reason reason) const {
  return id != nobody && followers_.at(id).match == peer_.log.last_index() && (is_forced(reason) || is_fit(id, reason));
}

// Under load, the follower that completes each quorum would win all groups of a host. So the others get a moment.
bool handover::has_log(const follower_progress& one) const {
  constexpr auto moment = std::chrono::milliseconds{100};
  const bool has_just_begun = peer_.is_paced && open_ && peer_.now < open_->began_at + moment;
  return one.match >= (has_just_begun ? open_->commit : peer_.log.last_index());
}

// Returns the follower with the least lag among those that could lead; `nobody` if there is none.
// Among followers that lag alike, one that was asked less often comes first, and then one that has all entries.
// On a host, each group prefers another of its equal followers. A host that has handed over its own groups comes last.
peer_id handover::successor(const hand_over& request) const {
  const auto rank = [&](peer_id id) {
    const auto& one = followers_.at(id);
    const bool is_prompt = one.lag.at(peer_.now) <= peer_.options.times.election_timeout_min;
    const bool stays = !peer_.host || !peer_.host->has_handed_over(id, peer_.now);
    return std::tuple{is_fit(id, request.reason),
                      is_prompt,
                      -peer_.handovers.times_asked(id),
                      stays,
                      has_log(one),
                      peer_.is_paced ? peer_.place_of(id) : 0,
                      one.lag.applied()};
  };
  auto best = nobody;
  for (const auto& [id, one] : followers_)
    if ((request.to == nobody || id == request.to) && could_lead(id) && (best == nobody || rank(id) > rank(best)))
      best = id;
  return best;
}

change_step handover::check(const hand_over& request) const {
  using kind = change_step::kind;
  const bool is_named = request.to != nobody;
  if (request.to == peer_.self)
    return {kind::refused, "this node leads already"};
  if (is_named && !peer_.members().is_voter(request.to))
    return {kind::refused, node_name(request.to) + " is no voting member"};
  const auto best = successor(request);
  const auto who =
      is_named ? node_name(request.to) + " could not lead now: " : "no other voting member could lead now: ";
  if (best == nobody)
    return {kind::refused,
            who
                + (is_named ? "it does not answer, or its disk is full or damaged"
                            : "none answers, or their disks are full or damaged")};
  if (is_forced(request.reason) || is_fit(best, request.reason))
    return {kind::done};
  // After an election or a restart, a healthy follower is overdue for a moment.
  const bool may_catch_up = std::ranges::any_of(followers_, [&](const auto& each) {
    return (!is_named || each.first == request.to) && could_lead(each.first)
        && each.second.lag.is_newly_overdue(peer_.now, patience(peer_.options));
  });
  return {
      may_catch_up ? kind::later : kind::refused,
      who + (is_named ? "its state machine hangs, or is far behind" : "their state machines hang, or are far behind")};
}

// -- the steps of a handover -----------------------------------------------------------------------------------------

change_step handover::begin(const hand_over& request) {
  if (auto step = check(request); step.what != change_step::kind::done)
    return step;
  if (is_optional(request.reason) && (open_ || !peer_.handovers.try_begin(peer_.now)))
    return {change_step::kind::refused, "this node has handed over lately"};
  if (open_) { // A second request gets no more time, because clients wait.
    open_->request = request;
    return {change_step::kind::done};
  }
  if (!is_optional(request.reason))
    peer_.handovers.forget_asked();
  open_ = open_handover{request, peer_.now, peer_.commit};
  peer_.info("event=handing_over reason=", name_of(request.reason));
  return {change_step::kind::done};
}

// Accepted scripts are evaluated one after another, and each may take as long as any work that does not hang.
// Slow disks get more time, too: the last entries may need two commits.
instant handover::deadline() const {
  const auto timeout = peer_.options.times.election_timeout_max;
  if (open_->first_asked_at)
    return *open_->first_asked_at + 3 * timeout + 2 * pace_.slow_commit(); // Two elections may fail.
  const auto span = log_.held().empty() ? timeout : std::max(timeout, patience(peer_.options));
  return std::max(open_->began_at, log_.released_at()) + span + 2 * pace_.slow_commit();
}

void handover::advance(bool has_open_reads) {
  if (!open_)
    return;
  if (peer_.now >= deadline()) { // The leader serves again (thesis 3.10).
    const bool lost_leases = peer_.options.times.read_lease > duration::zero() && !lease_.is_enabled();
    peer_.warn("event=handover_failed why=\"nobody took over in time\"",
               lost_leases ? " remedy=\"read leases are off until another node leads; " + terms().transfer + "\"" : "");
    open_.reset();
    return;
  }
  const bool has_open_work = peer_.commit != log_.last_accepted() || has_open_reads;
  // The successor's own vote needs a sync, which may be as slow as a commit.
  const auto election_takes = peer_.options.times.election_timeout_max + pace_.slow_commit();
  const bool awaits_election = open_->first_asked_at && peer_.now < open_->asked_at + election_takes;
  if (has_open_work || awaits_election)
    return;
  if (const auto next = successor(open_->request); is_ready(next, open_->request.reason))
    ask(next);
}

// A transfer ends read leases for the rest of the term. A lease rests on the voters' promise to elect nobody. But the
// election that `timeout_now` starts is exempt from that promise (`raft::why_candidate_is_ignored`).
//
// During the transfer, the leader accepts no read. The danger comes after it has given up.
// For example, leader 1 asks node 2, which is paused. Node 1 gives up, and gets a new lease from node 3.
// Then node 2 wakes, wins with node 3, and commits x = 2. Under its lease, node 1 would still answer x = 1.
void handover::ask(peer_id id) {
  open_->first_asked_at = open_->first_asked_at.value_or(peer_.now);
  open_->asked_at = peer_.now;
  peer_.handovers.note_asked(id);
  peer_.info("event=hands_over heir=", id, " reason=", name_of(open_->request.reason));
  if (TROUPE_MUTANT(lease_after_transfer))
    lease_.release();
  else
    lease_.disable();
  peer_.disk.send(timeout_now{peer_.to(id)});
}

// The lease ends with the leader's role, so it needs no care here.
peer_id handover::resign(handover_reason reason) {
  peer_.handovers.forget_asked();
  const auto next = successor({nobody, reason});
  if (!is_ready(next, reason))
    return nobody;
  peer_.info("event=hands_over heir=", next, " reason=", name_of(reason));
  peer_.disk.send(timeout_now{peer_.to(next)});
  return next;
}

} // namespace troupe::role
