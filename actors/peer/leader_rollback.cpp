// What a leader does about a follower that lacks entries which it has acknowledged.
// See docs/decisions/0047-slow-parts.md.
#include "actors/peer/leader.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::role {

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
             " remedy=\"it is refilled once all other voters answer; if one is lost, replace this member\"");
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

} // namespace troupe::role
