#include "stage/cluster/progress_watch.hpp"

#include "actors/peer/peer.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Fewer may all have met a change of leader.
constexpr std::ptrdiff_t least_failures = 4;

} // namespace

// Sharded nodes also wait for each other's reports, and a move for its silent target.
duration progress_watch::settling_time() const {
  const auto& shards = world_.knobs().shards;
  return 6 * world_.slowest_timeout() + static_cast<std::int64_t>(most_entries_behind) * world_.time_per_entry()
      + (shards ? std::chrono::seconds{1} + shards->moves.timeout : duration::zero());
}

void progress_watch::answered(const direct_operation& one) {
  const auto now = last_answers_[{one.store, one.what}] = world_.runtime().now();
  failures_.erase({one.at, {one.store, one.what}});
  if (now < counts_at_)
    return;
  counts_at_ = now + std::chrono::seconds{1};
  const auto since = now - settling_time();
  const auto all = world_.ids();
  if (!world_.faults().present().empty() && must_serve(one.store, one.at, since)
      && !(std::ranges::all_of(all, [&](peer_id id) { return works(id, now); }) && are_connected(all, now)))
    world_.marks().hit(sometimes::served_during_faults);
}

void progress_watch::refused(const direct_operation& one, refusal why) {
  last_answers_.try_emplace({one.store, one.what});
  refused_by_shards_ += one.store != 0 ? 1 : 0;
  if (is_suspended_ || why == refusal::too_large)
    return;
  auto& failed = failures_[{one.at, {one.store, one.what}}];
  // A receiver that is down fills the bound of effects. The leader then holds up clients by design.
  if (const auto leader = world_.effects().has_agenda() ? world_.leader() : nobody;
      leader != nobody && world_.is_alive(leader))
    if (const auto* core = look_into(world_.node(leader).peer()).core;
        core != nullptr && core->describe(world_.runtime().now()).has_too_many_effects)
      return failed.clear();
  failed.push_back(one);
  const auto since = one.asked_at - settling_time();
  const auto recent = std::ranges::find_if(failed, [&](const auto& each) { return each.asked_at > since; });
  if (recent == failed.begin())
    return;
  failed.erase(failed.begin(), std::prev(recent));
  // An overloaded store executes commands, but answers too late.
  const auto has_run = [this](const direct_operation& each) { return world_.ledger().is_applied(each.id); };
  if (std::ssize(failed) <= least_failures || std::ranges::any_of(failed, has_run)
      || !must_serve(one.store, one.at, since))
    return;
  world_.runtime().judge().fail("L10: " + (one.store == 0 ? "group 0" : "shard " + text(one.store - 1))
                                + " has served no " + (one.what == operation::command ? "command" : "query")
                                + " of node " + text(one.at) + " for "
                                + text(static_cast<std::uint64_t>(settling_time() / std::chrono::milliseconds{1}))
                                + " ms, and that node was connected to a working majority");
}

// Tries each set of members. A group has at most nine, and those that do not work are left out first.
bool progress_watch::must_serve(store_number store, peer_id at, instant since) const {
  const auto groups = store == 0 ? std::vector{no_group} : world_.shards().groups_of(store - 1, since);
  if (groups.empty() || world_.members().committed_at() > since || !works(at, since))
    return false;
  std::vector<peer_id> others;
  for (const auto id : world_.ids()) {
    const auto is_voter = [&](group_id group) {
      return (group == no_group ? world_.members().committed() : world_.group(group).founders()).ids().is_voter(id);
    };
    const bool is_linked = are_connected({id, at}, since) || (store != 0 && is_cut(id, at, since));
    if (id != at && works(id, since) && is_linked && std::ranges::any_of(groups, is_voter))
      others.push_back(id);
  }
  for (std::uint64_t chosen = std::uint64_t{1} << others.size(); chosen-- > 0;) {
    std::vector nodes{at};
    for (std::size_t i = 0; i < others.size(); ++i)
      if ((chosen >> i & 1) != 0)
        nodes.push_back(others[i]);
    if (std::ranges::all_of(groups, [&](group_id group) { return is_settled_majority(nodes, group, since); })
        && (are_connected(nodes, since) || (store != 0 && survives_cut(nodes, groups, since))))
      return true;
  }
  return false;
}

bool progress_watch::is_cut(peer_id one, peer_id other, instant since) const {
  const auto& network = world_.network();
  const auto is_steady = [&](peer_id from, peer_id to) {
    return std::min(network.cut_since(from, to), network.calm_since(from, to)) <= since;
  };
  return is_steady(one, other) && is_steady(other, one) && !are_connected({one, other}, since);
}

// A third node relays operations, but not Raft's messages. So each group needs a majority without one end of the link.
bool progress_watch::survives_cut(const std::vector<peer_id>& nodes, const std::vector<group_id>& groups,
                                  instant since) const {
  const auto without = [&](peer_id id) {
    auto rest = nodes;
    std::erase(rest, id);
    return rest;
  };
  for (const auto one : nodes)
    for (const auto other : nodes) {
      if (nodes.size() < 3 || one >= other || !is_cut(one, other, since))
        continue;
      const auto keeps_majority = [&](group_id group) {
        return has_majority(without(one), group) || has_majority(without(other), group);
      };
      return are_connected(without(one), since) && are_connected(without(other), since)
          && std::ranges::all_of(groups, keeps_majority);
    }
  return false;
}

bool progress_watch::has_majority(const std::vector<peer_id>& nodes, group_id group) const {
  const auto& members = world_.group(group).founders();
  const auto is_member = [&](peer_id id) {
    const auto* member = members.find(id);
    return member != nullptr && member->since == world_.members().committed().find(id)->since;
  };
  return 2 * static_cast<std::size_t>(std::ranges::count_if(nodes, is_member)) > members.members.size();
}

bool progress_watch::works(peer_id id, instant since) const {
  return std::max(world_.faults().calm_since(id), world_.damage().sound_since(id)) <= since
      && world_.members().committed().has(id, world_.files(id).disk());
}

bool progress_watch::are_connected(const std::vector<peer_id>& nodes, instant since) const {
  for (const auto from : nodes)
    for (const auto to : nodes)
      if (from != to && world_.network().calm_since(from, to) > since)
        return false;
  return true;
}

bool progress_watch::is_settled_majority(const std::vector<peer_id>& nodes, group_id group, instant since) const {
  const auto& roster = world_.members().committed();
  auto& watch = world_.group(group);
  const auto& members = group == no_group ? roster : watch.founders();
  std::size_t votes = 0;
  for (const auto id : nodes) {
    const auto* member = members.find(id);
    if (member == nullptr || member->since != roster.find(id)->since)
      continue;
    const auto is_other_leader = [&](const auto& each) {
      return each.second > since && std::ranges::count(nodes, each.first) == 0;
    };
    if (watch.at(id).caught_up_at > since || std::ranges::any_of(watch.at(id).followed_until, is_other_leader)
        || watch.checker().members_of(id).version > members.version)
      return false;
    votes += member->votes ? 1 : 0;
  }
  return !members.is_joint() && 2 * votes > members.ids().incoming.size();
}

} // namespace troupe
