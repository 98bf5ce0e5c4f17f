// How a leader makes sure that somebody can serve after a transfer or a removal. See `apply_trials`.
// Raft compares only logs. But a member with a whole log may have a state machine that hangs, and answer no client.
#include "actors/peer/leader.hpp"
#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"

#include <limits>

namespace troupe::role {

// A member whose replies lack the applied index counts as able. A program's own transport may drop that field.
bool leader::has_applied(peer_id id, log_index index) const {
  if (id == peer_.self)
    return peer_.applied >= index;
  const auto& one = followers_.at(id);
  return is_connected(one) && (one.applied ? *one.applied >= index : one.match > log_index{});
}

// Where no entry may be appended, the commit index must do.
// Only a refusal ends a trial early. So one trial covers both the founders' entry and the removal that follows it.
leader::trial_result leader::try_members(const change_request& request, const std::vector<peer_id>& members) {
  const auto has_any_applied = [&](log_index index) {
    return std::ranges::any_of(members, [&](peer_id id) { return has_applied(id, index); });
  };
  // A member that reports no applied index passes for any index. It needs no trial.
  if (has_any_applied(log_index{std::numeric_limits<std::uint64_t>::max()}))
    return {.has_passed = true};
  const auto trial = trials_.follow(request, peer_.commit, peer_.now, [this] {
    if (!peer_.options.term_start_no_op)
      return peer_.commit;
    const auto refused = propose(single_entry(entry_kind::no_op));
    return refused ? peer_.commit : log_.last_accepted();
  });
  const trial_result result{trial.index, has_any_applied(trial.index), peer_.now >= trial.due, trial.began};
  if (result.has_passed)
    tried_ = std::max(tried_, trial.index);
  return result;
}

change_step leader::try_transfer(const change_request& request) {
  using kind = change_step::kind;
  if (auto why = why_not_hand_over(request.id); !why.empty())
    return {kind::refused, std::move(why)};
  std::vector<peer_id> successors;
  for (const auto& [id, one] : followers_)
    if ((request.id == nobody || id == request.id) && could_lead(id))
      successors.push_back(id);
  const auto trial = try_members(request, successors);
  if (trial.has_passed || TROUPE_MUTANT(successor_far_behind))
    return {kind::done, hand_over(request.id)};
  if (trial.is_over)
    trials_.end(request);
  const auto who = request.id == nobody ? "no other voting member could" : node_name(request.id) + " could not";
  const auto* lag = request.id == nobody ? "their state machines hang, or are far behind"
                                         : "its state machine hangs, or is far behind";
  const auto* cause = peer_.commit < trial.index ? "a new entry has not committed in time" : lag;
  return {trial.is_over ? kind::refused : kind::later, who + " lead now: " + cause};
}

// A removal waits only for a voter that can serve. One that hangs or is lost stays removable, whatever the others do.
std::string leader::why_voter_stays(const change_request& request, const membership& next) {
  const auto id = request.id;
  const auto staying = next.ids().incoming;
  const bool loses_vote = peer_.members().is_voter(id) && std::ranges::count(staying, id) == 0;
  if (!loses_vote || TROUPE_MUTANT(last_able_voter_leaves))
    return {};
  const bool is_away = id != peer_.self && (followers_.at(id).has_hung_up || !is_connected(followers_.at(id)));
  if (is_away)
    return {};
  const auto trial = try_members(request, {staying.begin(), staying.end()});
  const bool has_committed = peer_.commit >= trial.index;
  const auto applied_at = id == peer_.self ? peer_.applied_at : followers_.at(id).applied_at;
  const bool is_stuck = has_committed && !has_applied(id, trial.index) && applied_at <= trial.began;
  if (trial.has_passed)
    return {};
  if (trial.is_over && is_stuck && !TROUPE_MUTANT(hung_voter_stays))
    return {};
  if (trial.is_over)
    trials_.end(request);
  if (!has_committed)
    return "a new entry has not committed in time; a change needs a majority of the voters";
  return "no voter but " + node_name(id) + " could serve now: their state machines are loading, hang, or are far "
      + "behind; see troupe status, and try again when one has caught up";
}

} // namespace troupe::role
