// Leadership transfer (thesis 3.10). The leader stops accepting commands, and finishes the accepted ones.
// It then sends `timeout_now` to a follower that has its whole log. If no follower takes over, it resumes.
#include "actors/peer/leader.hpp"
#include "messages/mutant_names.hpp"

#include "messages/disk_space.hpp"

namespace troupe::role {

/// Returns the first follower with an id above `after` that could lead; `nobody` if there is none.
peer_id leader::successor(peer_id wanted, bool needs_all_entries, peer_id after) const {
  for (const auto& [id, one] : followers_)
    if (id > after && (wanted == nobody || id == wanted) && peer_.members().is_voter(id) && !one.is_disk_full
        && one.can_vote && is_connected(one) && (!needs_all_entries || one.match == peer_.log.last_index()))
      return id;
  return nobody;
}

next_role leader::yield_if_full() {
  const auto next = peer_.room.is_full ? successor(nobody) : nobody;
  if (next == nobody)
    return {};
  peer_.warn(is_resource_limit(peer_.room.cause) ? "event=step_down reason=resource_limit heir="
                                                 : "event=step_down reason=disk_full heir=",
             next, " cause=", std::string{name_of(peer_.room.cause)});
  peer_.disk.send(timeout_now{peer_.to(next)});
  return {next_role::follower};
}

std::string leader::hand_over(peer_id wanted) {
  if (wanted == peer_.self)
    return "this node leads already";
  if (wanted != nobody && !peer_.members().is_voter(wanted))
    return node_name(wanted) + " is no voting member";
  if (successor(wanted, false) == nobody)
    return wanted == nobody
        ? "no other voting member could lead now: none answers, or their disks are full or damaged"
        : node_name(wanted) + " could not lead now: it does not answer, or its disk is full or damaged";
  if (!transfer_) { // A second request gets no more time, because clients wait.
    transfer_ = transfer{wanted, peer_.now + peer_.options.times.election_timeout_max};
    peer_.info("event=handing_over");
  }
  transfer_->wanted = wanted;
  advance_transfer();
  return {};
}

void leader::advance_transfer() {
  const auto timeout = peer_.options.times.election_timeout_max;
  if (transfer_ && peer_.now >= transfer_->until) {
    const bool lost_leases = peer_.options.times.read_lease > duration::zero() && !read_lease_.is_enabled();
    peer_.warn("event=handover_failed why=\"nobody took over in time\"",
               lost_leases ? " remedy=\"read leases are off until another node leads; run troupe transfer\"" : "");
    transfer_.reset();
  }
  if (!transfer_ || peer_.commit != log_.last_accepted() || reads_.size() > 0)
    return;
  auto& [wanted, until, asked, asked_at] = *transfer_;
  const auto next = std::max(successor(wanted, true, asked), successor(wanted)); // Another one than the last time.
  if (next == nobody || (asked != nobody && peer_.now < asked_at + timeout))
    return;
  if (std::exchange(asked, next) == nobody)
    until = peer_.now + 3 * timeout; // Two elections may fail.
  asked_at = peer_.now;
  peer_.info("event=hands_over heir=", next);
  TROUPE_MUTANT(lease_after_transfer) ? read_lease_.release()
                                      : read_lease_.disable(); // A paused heir may read the request at any time.
  peer_.disk.send(timeout_now{peer_.to(next)});
}

} // namespace troupe::role
