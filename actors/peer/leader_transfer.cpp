// Leadership transfer (thesis 3.10). The leader stops accepting commands, and finishes the accepted ones.
// It then sends `timeout_now` to a follower that has its whole log. If no follower takes over, it resumes.
#include "actors/peer/leader.hpp"
#include "messages/mutant_names.hpp"

#include "messages/disk_space.hpp"

#include <tuple>

namespace troupe::role {

bool leader::could_lead(peer_id id) const {
  const auto& one = followers_.at(id);
  return peer_.members().is_voter(id) && !one.is_disk_full && one.can_vote && is_connected(one);
}

bool leader::lags_in_apply(peer_id id) const {
  const auto& one = followers_.at(id);
  return one.applied && one.backlog.waited(peer_.now) > peer_.options.times.election_timeout_min;
}

/// Returns the best follower that could lead; `nobody` if there is none.
/// It prefers one that does not lag, then one that was not asked yet, and then the highest applied index.
peer_id leader::successor(peer_id wanted, bool needs_all_entries) const {
  const auto rank = [this](peer_id id) {
    const auto times_asked = transfer_ ? std::ranges::count(transfer_->asked, id) : 0;
    return std::tuple{!lags_in_apply(id), -times_asked, followers_.at(id).applied};
  };
  auto best = nobody;
  for (const auto& [id, one] : followers_) {
    const bool is_wanted = wanted == nobody || id == wanted;
    if (!is_wanted || !could_lead(id))
      continue;
    // With a shorter log, it could lose the election (§5.4.1).
    const bool has_all_entries = one.match == peer_.log.last_index() && one.applied.value_or(tried_) >= tried_;
    if (needs_all_entries && !has_all_entries)
      continue;
    if (wanted == nobody && transfer_ && one.applied < transfer_->least_applied)
      continue;
    if (best == nobody || rank(id) > rank(best))
      best = id;
  }
  return best;
}

// Returns whether `next` lags in applying, while a follower that does not is about to get the last entries.
bool leader::awaits_better_successor(peer_id next, peer_id wanted) const {
  return lags_in_apply(next) && !lags_in_apply(successor(wanted, false));
}

// A leader with a full disk refuses all commands, and its heartbeats keep the others from replacing it.
// So it asks a successor to run, and steps down in the same step. Its lease ends with its role.
next_role leader::yield_if_full() {
  if (!peer_.room.is_full)
    return {};
  const auto next = successor(nobody);
  if (next == nobody || awaits_better_successor(next, nobody))
    return {}; // The next tick looks again.
  peer_.warn(is_resource_limit(peer_.room.cause) ? "event=step_down reason=resource_limit heir="
                                                 : "event=step_down reason=disk_full heir=",
             next, " cause=", std::string{name_of(peer_.room.cause)});
  peer_.disk.send(timeout_now{peer_.to(next)});
  return {next_role::follower};
}

std::string leader::why_not_hand_over(peer_id wanted) const {
  if (wanted == peer_.self)
    return "this node leads already";
  if (wanted != nobody && !peer_.members().is_voter(wanted))
    return node_name(wanted) + " is no voting member";
  if (successor(wanted, false) == nobody)
    return wanted == nobody
        ? "no other voting member could lead now: none answers, or their disks are full or damaged"
        : node_name(wanted) + " could not lead now: it does not answer, or its disk is full or damaged";
  const auto found = followers_.find(wanted);
  if (found == followers_.end() || !found->second.applied)
    return {};
  // Such a leader could not serve, and would only hand over again.
  const auto longest_lag = std::max(10 * peer_.options.times.election_timeout_min, 2 * peer_.backlog.waited(peer_.now));
  if (found->second.backlog.waited(peer_.now) > longest_lag)
    return node_name(wanted) + " could not lead now: its state machine hangs, or is far behind";
  return {};
}

std::string leader::hand_over(peer_id wanted, std::optional<log_index> least_applied) {
  if (auto why = why_not_hand_over(wanted); !why.empty())
    return why;
  if (!transfer_) { // A second request gets no more time, because clients wait.
    transfer_ = transfer{wanted, peer_.now + peer_.options.times.election_timeout_max, least_applied};
    peer_.info("event=handing_over");
  }
  transfer_->wanted = wanted;
  advance_transfer();
  return {};
}

// Asks a successor once all accepted commands and reads are done. If that one does not take over, it asks the next.
void leader::advance_transfer() {
  end_overdue_transfer();
  if (!transfer_)
    return;
  const bool has_open_work = peer_.commit != log_.last_accepted() || reads_.size() > 0;
  if (has_open_work)
    return;
  const auto next = successor(transfer_->wanted);
  if (next == nobody)
    return;
  // The successor's own vote needs a sync, which may be as slow as a commit.
  const auto election_takes = peer_.options.times.election_timeout_max + pace_.slow_commit();
  const bool awaits_election = !transfer_->asked.empty() && peer_.now < transfer_->asked_at + election_takes;
  if (awaits_election || awaits_better_successor(next, transfer_->wanted))
    return;
  ask_successor(next);
}

// A transfer ends read leases for the rest of the term. A lease rests on the voters' promise to elect nobody. But the
// election that `timeout_now` starts is exempt from that promise (`raft::why_candidate_is_ignored`).
//
// During the transfer, the leader accepts no read. The danger comes after it has given up.
// For example, leader 1 asks node 2, which is paused. Node 1 gives up, and gets a new lease from node 3.
// Then node 2 wakes, wins with node 3, and commits x = 2. Under its lease, node 1 would still answer x = 1.
void leader::ask_successor(peer_id id) {
  if (transfer_->asked.empty())
    transfer_->until = peer_.now + 3 * peer_.options.times.election_timeout_max; // Two elections may fail.
  transfer_->asked.push_back(id);
  transfer_->asked_at = peer_.now;
  peer_.info("event=hands_over heir=", id);
  if (TROUPE_MUTANT(lease_after_transfer))
    read_lease_.release();
  else
    read_lease_.disable();
  peer_.disk.send(timeout_now{peer_.to(id)});
}

// A transfer that nobody completes is given up, so that the leader serves again (thesis 3.10).
// Slow disks get more time: the last entries may need two commits.
void leader::end_overdue_transfer() {
  if (!transfer_ || peer_.now < transfer_->until + 2 * pace_.slow_commit())
    return;
  const bool lost_leases = peer_.options.times.read_lease > duration::zero() && !read_lease_.is_enabled();
  peer_.warn("event=handover_failed why=\"nobody took over in time\"",
             lost_leases ? " remedy=\"read leases are off until another node leads; run troupe transfer\"" : "");
  transfer_.reset();
}

} // namespace troupe::role
