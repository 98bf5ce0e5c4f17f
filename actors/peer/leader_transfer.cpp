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
  for (const auto& [id, one] : followers_)
    if ((wanted == nobody || id == wanted) && could_lead(id)
        && (!needs_all_entries || (one.match == peer_.log.last_index() && one.applied.value_or(tried_) >= tried_))
        && (best == nobody || rank(id) > rank(best))
        && (wanted != nobody || !transfer_ || one.applied >= transfer_->least_applied))
      best = id;
  return best;
}

next_role leader::yield_if_full() {
  const auto next = peer_.room.is_full ? successor(nobody) : nobody;
  if (next == nobody || (lags_in_apply(next) && !lags_in_apply(successor(nobody, false))))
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
  // Such a leader could not serve, and would only hand over again.
  if (const auto found = followers_.find(wanted); found != followers_.end() && found->second.applied
      && found->second.backlog.waited(peer_.now)
          > std::max(10 * peer_.options.times.election_timeout_min, 2 * peer_.backlog.waited(peer_.now)))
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

void leader::advance_transfer() {
  const auto timeout = peer_.options.times.election_timeout_max;
  const auto slow_commit = pace_.slow_commit(); // The last entries may need two commits, and the successor's vote one.
  if (transfer_ && peer_.now >= transfer_->until + 2 * slow_commit) {
    const bool lost_leases = peer_.options.times.read_lease > duration::zero() && !read_lease_.is_enabled();
    peer_.warn("event=handover_failed why=\"nobody took over in time\"",
               lost_leases ? " remedy=\"read leases are off until another node leads; run troupe transfer\"" : "");
    transfer_.reset();
  }
  if (!transfer_ || peer_.commit != log_.last_accepted() || reads_.size() > 0)
    return;
  auto& [wanted, until, least_applied, asked, asked_at] = *transfer_;
  const auto next = successor(wanted);
  if (next == nobody || (!asked.empty() && peer_.now < asked_at + timeout + slow_commit))
    return;
  if (lags_in_apply(next) && !lags_in_apply(successor(wanted, false)))
    return; // A better successor is about to get the last entries.
  if (asked.empty())
    until = peer_.now + 3 * timeout; // Two elections may fail.
  asked.push_back(next);
  asked_at = peer_.now;
  peer_.info("event=hands_over heir=", next);
  TROUPE_MUTANT(lease_after_transfer) ? read_lease_.release()
                                      : read_lease_.disable(); // A paused heir may read the request at any time.
  peer_.disk.send(timeout_now{peer_.to(next)});
}

} // namespace troupe::role
