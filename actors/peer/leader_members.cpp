// How a leader changes the members (§6, thesis 4.3). A change of voters takes two entries. The first is joint: under
// it, each decision needs a majority of the old voters and one of the new. The second has only the new voters.
//
// For example, voters 1, 2, 3 become 1, 2, 4. With one entry, nodes 2 and 3 could still elect a leader of the old
// voters, while nodes 1 and 4 elect one of the new.
#include "actors/peer/leader.hpp"
#include "actors/peer/policies/patience.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

namespace troupe::role {

bool leader::are_members_changing() const {
  return log_.holds_configuration() || peer_.commit < peer_.history.newest_index() || !peer_.members().outgoing.empty();
}

/// Returns whether a member replies, and has disk space and a sound log.
bool leader::is_sound(peer_id id) const {
  if (id == peer_.self)
    return !peer_.room.is_full;
  const auto& one = followers_.at(id);
  return !one.has_hung_up && one.sent_at > peer_.now - peer_.options.times.election_timeout_min && !one.is_disk_full
      && one.can_vote;
}

bool leader::is_caught_up(peer_id id) const {
  return is_sound(id) && (id == peer_.self || followers_.at(id).match >= recent_commit_);
}

// Only one change is under way at a time. So a leader begins none until it has committed in its own term.
// Before that, an earlier leader's change may exist that this log lacks, and that could still win an election.
std::string leader::why_not_now(const change_request& request) const {
  const bool has_committed_in_term = peer_.commit > before_term_;
  if (!has_committed_in_term && !TROUPE_MUTANT(changes_voters_early))
    return "the leader has not committed an entry of its term yet";
  if (are_members_changing())
    return "a change of members is under way, and no majority has it yet";
  if (request.what == change_request::kind::catch_up)
    return why_not_settled(request.index);
  return {};
}

// Returns an empty string once each member has joined, has stored `index`, and has its final role.
// A member that merely lacks entries is named last, and in other words. `troupe status --wait` relies on that.
std::string leader::why_not_settled(log_index index) const {
  const auto progress_of = [this](peer_id id) {
    const auto match = followers_.at(id).match;
    return match < peer_.commit ? ": it has " + text(match) + " of " + text(peer_.commit) + " entries" : "";
  };
  for (const auto& [id, one] : peer_.history.newest().members) {
    const bool awaits_vote = !one.votes && !one.stays_learner;
    if (one.is_invited())
      return node_name(id) + " is invited, and has not joined yet";
    if (id != peer_.self && !(awaits_vote ? is_caught_up(id) : is_sound(id)))
      return node_name(id) + phrases::not_connected + ", has no room, or has not caught up" + progress_of(id);
    if (awaits_vote)
      return node_name(id) + " is about to become a voter";
  }
  for (const auto& [id, one] : followers_)
    if (one.match < index)
      return node_name(id) + phrases::lacks_entries + progress_of(id);
  return {};
}

duration leader::lag_of(peer_id id) const {
  if (id == peer_.self)
    return peer_.lag();
  const auto& one = followers_.at(id);
  return one.has_hung_up || !is_connected(one) ? member_lag::endless : one.lag.at(peer_.now);
}

// A new member votes before it has loaded its snapshot. So the last voter that can serve must not leave yet.
// A voter that hangs or is lost has an endless lag. Nobody is far behind that, so such a voter can be removed.
std::string leader::why_voter_stays(peer_id id, const membership& next) const {
  const auto staying = next.ids().incoming;
  const bool loses_vote = peer_.members().is_voter(id) && std::ranges::count(staying, id) == 0;
  if (!loses_vote || TROUPE_MUTANT(last_able_voter_leaves))
    return {};
  // After an election, a healthy follower is overdue for a moment. A removal waits for that, as a transfer does.
  const bool may_catch_up = id != peer_.self && is_connected(followers_.at(id))
      && followers_.at(id).lag.is_newly_overdue(peer_.now, patience(peer_.options));
  const auto leaving = may_catch_up || TROUPE_MUTANT(hung_voter_stays) ? duration::zero() : lag_of(id);
  if (!std::ranges::all_of(staying, [&](peer_id each) { return is_far_behind(lag_of(each), leaving, peer_.options); }))
    return {};
  return "no voter but " + node_name(id) + " could serve now: their state machines are loading, hang, or are far "
      + "behind; see " + terms().status + ", and try again when one has caught up";
}

change_step leader::change_members(const change_request& request) {
  using kind = change_step::kind;
  if (request.what == change_request::kind::transfer)
    return request_transfer(request);
  if (const auto why = why_not_now(request); !why.empty())
    return {kind::later, why};
  const auto& present = peer_.history.newest();
  auto step = plan_change(present, request);
  if (step.what != kind::next)
    return step;
  if (const auto known = check_disks_known(present, peer_.history.linked().unmet, request); !known)
    return {kind::refused, known.error()};
  if (request.what == change_request::kind::promote && !is_caught_up(request.id))
    return {kind::later, node_name(request.id) + phrases::not_connected + ", has no room, or has not caught up"};
  if (TROUPE_MUTANT(changes_voters_early) && peer_.commit <= before_term_ && step.members.is_joint()) {
    --step.members.version;
    return begin_change(leave_joint(step.members));
  }
  // The new voters count as soon as the entry is in the log. Without their majority, nothing would commit any more.
  if (!is_quorum(step.members.ids(), [this](peer_id id) { return is_caught_up(id); }))
    return {kind::later,
            "the voters would have no majority that is connected and has caught up; first bring back those that "
            "are away, or remove those that are lost for good"};
  auto why = why_voter_stays(request.id, step.members);
  if (!why.empty())
    return {kind::later, std::move(why)};
  return begin_change(std::move(step.members));
}

change_step leader::request_transfer(const change_request& request) {
  // The request may come again, and must not depose the successor.
  const bool is_done = request.id == nobody ? request.begun_with < peer_.term().value() : request.id == peer_.self;
  if (is_done)
    return {change_step::kind::done};
  auto step = hand_over({request.id});
  if (step.what == change_step::kind::refused)
    peer_.warn("event=handover_refused why=\"", step.why, "\"");
  return step;
}

change_step leader::begin_change(membership next) {
  // A cluster's first members are in no entry. So the first change logs only those, and its next step logs `next`.
  if (const auto& present = peer_.history.newest(); present.version == 0)
    next = {present.cluster_id, 1, present.members};
  append_configuration(next);
  return {change_step::kind::next, "the change has begun", std::move(next)};
}

void leader::append_configuration(const membership& next) {
  if (!TROUPE_MUTANT(lease_during_member_change))
    read_lease_.release(); // The voters who have promised may be no quorum of `next`.
  const bool is_in_log = log_.append_configuration(next);
  if (is_in_log)
    adopt_configuration();
}

// A configuration counts as soon as it is in the log, committed or not (§6).
void leader::adopt_configuration() {
  const auto& next = peer_.history.newest();
  std::erase_if(followers_, [this](const auto& each) { return !peer_.members().is_member(each.first); });
  std::erase_if(peer_.rolled_back, [this](const auto& each) { return !followers_.contains(each.first); });
  // Incarnations begin at 65,536 times the version. So a reply to an earlier member with the same id is stale.
  const auto fresh = fresh_follower(static_cast<std::uint32_t>(next.version << 16));
  for (const auto id : peer_.members().members())
    if (id != peer_.self)
      followers_.try_emplace(id, fresh);
  peer_.out.followers_changed = true;
  flushes_ = true;
}

// Takes the steps that need no request. Each waits until the newest configuration is committed (§6).
next_role leader::advance_change() {
  const auto& present = peer_.history.newest();
  if (present.version == 0 || peer_.commit < peer_.history.newest_index() || peer_.commit <= before_term_
      || log_.holds_configuration())
    return {};
  const bool is_joint = !peer_.members().outgoing.empty();
  if (is_joint)
    append_configuration(leave_joint(present));
  else if (!peer_.members().is_voter(peer_.self))
    return step_down_as_removed();
  else
    promote_learner();
  return {};
}

// A leader that removes itself leads until that change is committed, and does not count itself meanwhile (§6).
// Then it asks a successor to run, so that the others need not wait for an election timeout.
next_role leader::step_down_as_removed() {
  // The leader has accepted no command since that entry, but some may still be held.
  if (peer_.commit < log_.last_accepted())
    return {};
  static_cast<void>(handover_.resign(handover_reason::removed));
  peer_.info("event=step_down reason=removed");
  return {next_role::follower};
}

// A new member is a learner, without a vote, until it has caught up (§6, thesis 4.2.1).
// A voter with an empty log would enlarge the quorum, and could acknowledge no new entry for a long time.
void leader::promote_learner() {
  const auto& present = peer_.history.newest();
  const auto& learners = peer_.members().learners;
  const auto ready =
      std::ranges::find_if(learners, [&](auto id) { return !present.find(id)->stays_learner && is_caught_up(id); });
  if (ready != learners.end() && !handover_.reason())
    static_cast<void>(change_members({change_request::kind::promote, *ready}));
}

} // namespace troupe::role
