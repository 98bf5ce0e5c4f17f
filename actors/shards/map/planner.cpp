#include "actors/shards/map/planner.hpp"

#include "actors/shards/map/plan_draft.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <tuple>

namespace troupe::sharding {

namespace {

bool has_node(const member_list& members, peer_id node) {
  return std::ranges::count(members, node, &group_member::id) > 0;
}

std::size_t members_in_zone_of(const zone_names& zones, const member_list& members, peer_id node) {
  return static_cast<std::size_t>(
      std::ranges::count_if(members, [&](const group_member& each) { return share_zone(zones, each.id, node); }));
}

/// Returns whether `node` can become a further member, with at most `limit` members in its zone.
bool may_join(const zone_names& zones, const member_list& members, peer_id node, std::size_t limit) {
  return !has_node(members, node) && members_in_zone_of(zones, members, node) < limit;
}

member_list without_member(member_list members, const group_member& member) {
  std::erase(members, member);
  return members;
}

/// Returns the item with the lowest rank, and the first of equal ones. It skips items without a rank.
template <class Item>
std::optional<Item> best_ranked(const std::vector<Item>& items, const auto& rank_of) {
  std::optional<Item> best;
  decltype(rank_of(items.front())) lowest;
  for (const auto& each : items)
    if (const auto rank = rank_of(each); rank && (!lowest || *rank < *lowest)) {
      best = each;
      lowest = rank;
    }
  return best;
}

/// Returns the rank if `is_possible`, and otherwise nothing.
template <class... Parts>
std::optional<std::tuple<Parts...>> rank_if(bool is_possible, Parts... parts) {
  return is_possible ? std::optional{std::tuple<Parts...>{parts...}} : std::nullopt;
}

member_list disks_in(const cluster_facts& facts) {
  member_list disks;
  for (const auto& [id, node] : facts.nodes)
    disks.push_back(node.disk);
  return disks;
}

// -- a rebalance's groups --------------------------------------------------------------------------------------------

/// Chooses one group for each node to lead. All nodes get equally many replicas, as far as the zones allow.
/// With `undoes_rereplication` it changes the newest groups first, since re-replication has made those.
class group_chooser {
public:
  group_chooser(const plan_draft& present, const cluster_facts& facts, std::size_t replicas, bool undoes_rereplication)
      : present_{present}, facts_{facts}, replicas_{replicas}, limit_{zone_limit(facts, replicas)},
        undoes_rereplication_{undoes_rereplication} {}

  [[nodiscard]] std::vector<member_list> choose() {
    for (const auto& leader : disks_)
      groups_.push_back(kept_members(leader));
    for (auto& group : groups_)
      while (group.size() < replicas_)
        group.push_back(next_member(group));
    while (even_out_once()) {
    }
    return groups_;
  }

private:
  /// Returns the members that can stay in the largest group that the node leads; after re-replication, in the oldest.
  [[nodiscard]] member_list kept_members(const group_member& leader) const {
    const auto& all = present_.groups();
    std::optional<std::size_t> led;
    for (std::size_t i = 0; i < all.size(); ++i)
      if (all[i].front().id == leader.id
          && (!led || (!undoes_rereplication_ && present_.load_of_group(i) > present_.load_of_group(*led))))
        led = i;
    member_list kept{leader};
    if (led)
      for (const auto& each : all[*led])
        if (kept.size() < replicas_ && facts_.nodes.contains(each.id) && may_join(facts_.zones, kept, each.id, limit_))
          kept.push_back(facts_.nodes.at(each.id).disk);
    return kept;
  }

  [[nodiscard]] std::ptrdiff_t replicas_at(peer_id node) const {
    return std::ranges::count_if(groups_, [&](const member_list& each) { return has_node(each, node); });
  }

  // Nodes that share a group already can share another without a new copy.
  [[nodiscard]] group_member next_member(const member_list& group) const {
    const auto rank_of = [&](const group_member& each) {
      const auto shared_groups = std::ranges::count_if(present_.groups(), [&](const member_list& other) {
        return has_node(other, each.id) && has_node(other, group.back().id);
      });
      return rank_if(may_join(facts_.zones, group, each.id, limit_), replicas_at(each.id), -shared_groups,
                     each.id < group.front().id);
    };
    return best_ranked(disks_, rank_of).value_or(group.front()); // `limit_` leaves a candidate.
  }

  /// Passes one replica to a node with at least two fewer. It prefers a group that is new anyway.
  [[nodiscard]] bool even_out_once() {
    std::map<peer_id, std::ptrdiff_t> counts;
    for (const auto& each : disks_)
      counts[each.id] = replicas_at(each.id);
    std::vector<std::tuple<std::size_t, std::size_t, group_member>> swaps;
    for (std::size_t group = 0; group < groups_.size(); ++group)
      for (std::size_t at = 1; at < replicas_; ++at)
        for (const auto& to : disks_)
          if (counts.at(to.id) + 2 <= counts.at(groups_[group][at].id))
            swaps.emplace_back(group, at, to);
    const auto best = best_ranked(swaps, [&](const auto& swap) {
      const auto& members = groups_[std::get<0>(swap)];
      const auto& from = members[std::get<1>(swap)];
      const auto to = std::get<2>(swap).id;
      const auto& all = present_.groups(); // The oldest is first.
      const std::ptrdiff_t age = undoes_rereplication_ ? all.end() - std::ranges::find(all, members) : 0;
      return rank_if(facts_.nodes.at(to).budget > 0
                         && may_join(facts_.zones, without_member(members, from), to, limit_),
                     std::ranges::count(all, members), counts.at(to) - counts.at(from.id), age);
    });
    if (best)
      groups_[std::get<0>(*best)][std::get<1>(*best)] = std::get<2>(*best);
    return best.has_value();
  }

  const plan_draft& present_;
  const cluster_facts& facts_;
  std::size_t replicas_;
  std::size_t limit_;
  bool undoes_rereplication_;
  member_list disks_ = disks_in(facts_);
  std::vector<member_list> groups_;
};

// -- a rebalance's shards --------------------------------------------------------------------------------------------

/// Leaves a shard with its joined owner if its target has filled up, or is to lose a member.
void call_off_blocked_moves(plan_draft& draft, const shard_map& map) {
  for (shard_id shard = 0; shard < map.owners.size(); ++shard) {
    const auto to = draft.group_of(shard);
    if (to != plan_draft::nowhere && map.configuration.joined.contains(map.owners[shard])
        && !map.notes.pinned.contains(shard) && !draft.fits(shard, to))
      draft.assign(shard, draft.index_of(draft.holders(shard)));
  }
}

/// Spreads the shards over the `targets`.
class shard_balancer {
public:
  shard_balancer(plan_draft& draft, std::vector<std::size_t> targets, std::set<shard_id> pinned)
      : draft_{draft}, targets_{std::move(targets)}, pinned_{std::move(pinned)} {}

  /// Moves the shards of a replaced group to targets with budget. The others stay.
  void empty_group(std::size_t group) {
    for (const auto shard : draft_.shards_of(group)) {
      const auto rank_of = [&](std::size_t to) {
        const auto load = draft_.load_of_group(to);
        const bool overflows = !pinned_.contains(shard) && load + draft_.weight(shard) / 2 >= mean_;
        return rank_if(draft_.fits(shard, to), overflows, new_copies(shard, to), load);
      };
      draft_.assign(shard, best_ranked(targets_, rank_of).value_or(group));
    }
  }

  /// Does nothing within 5 %, so that a few writes cause no moves. Otherwise it aims at 1 %.
  void even_out() {
    const auto load_of = [this](std::size_t group) { return draft_.load_of_group(group); };
    const auto relieves = [this](std::size_t group) { return relieve(group); };
    std::ranges::stable_sort(targets_, std::greater{}, load_of);
    if (load_of(targets_.front()) - load_of(targets_.back()) <= mean_ / 20)
      return;
    while (std::ranges::any_of(targets_, relieves))
      std::ranges::stable_sort(targets_, std::greater{}, load_of);
  }

  /// Frees the pinned shards of each group that they alone make too large. Returns them with their groups.
  [[nodiscard]] std::map<shard_id, std::size_t> release_pins() {
    std::map<std::size_t, std::uint64_t> loads;
    for (const auto shard : pinned_)
      loads[draft_.group_of(shard)] += draft_.weight(shard);
    std::map<shard_id, std::size_t> released;
    for (const auto shard : pinned_)
      if (const auto group = draft_.group_of(shard); loads.at(group) > mean_ + mean_ / 20)
        released[shard] = group;
    std::erase_if(pinned_, [&](shard_id shard) { return released.contains(shard); });
    return released;
  }

private:
  [[nodiscard]] std::ptrdiff_t new_copies(shard_id shard, std::size_t group) const {
    return std::ranges::count_if(draft_.groups()[group], [&](const auto& each) { return !draft_.holds(each, shard); });
  }

  /// Moves one shard to a lighter group, if that narrows their gap. So the sum of the squared loads falls.
  [[nodiscard]] bool relieve(std::size_t from) {
    const auto load = draft_.load_of_group(from);
    const auto shards = draft_.shards_of(from);
    std::vector<std::pair<shard_id, std::size_t>> moves;
    for (const auto to : targets_)
      if (const auto other = draft_.load_of_group(to); other + mean_ / 100 < load)
        if (const auto shard = shard_for(shards, load - other, to))
          moves.emplace_back(*shard, to);
    const auto best = best_ranked(moves, [&](const auto& move) {
      const auto other = draft_.load_of_group(move.second);
      return rank_if(true, other + draft_.weight(move.first) / 2 >= mean_, new_copies(move.first, move.second), other);
    });
    if (best)
      draft_.assign(best->first, best->second);
    return best.has_value();
  }

  /// Returns the heaviest of `shards` that takes neither group far past the mean, or else the lightest that helps.
  [[nodiscard]] std::optional<shard_id> shard_for(const std::vector<shard_id>& shards, std::uint64_t gap,
                                                  std::size_t to) const {
    const auto load = draft_.load_of_group(to);
    const bool spans_mean = load < mean_ && mean_ < load + gap;
    const auto wanted = spans_mean ? std::min(mean_ - load, load + gap - mean_) : gap / 2;
    std::optional<shard_id> found;
    for (const auto shard : shards) {
      const auto weight = draft_.weight(shard);
      if (weight + mean_ / 200 >= gap || pinned_.contains(shard) || !draft_.fits(shard, to))
        continue;
      found = shard;
      if (weight <= wanted + mean_ / 100)
        break;
    }
    return found;
  }

  plan_draft& draft_;
  std::vector<std::size_t> targets_;
  std::set<shard_id> pinned_;
  std::uint64_t mean_ = draft_.total_weight() / targets_.size();
};

// -- successors ------------------------------------------------------------------------------------------------------

/// Gives shards their successors. If a shard finds no budget, earlier ones give way, as along an augmenting path.
class successor_finder {
public:
  successor_finder(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving)
      : draft_{map, facts}, facts_{facts}, leaving_{leaving}, replicas_{map.replicas} {}

  [[nodiscard]] planned find() {
    std::set<std::size_t> kept;
    std::size_t unplaced = 0;
    std::vector<std::vector<shard_id>> shards(draft_.groups().size());
    for (std::size_t group = 0; group < shards.size(); ++group)
      shards[group] = draft_.shards_of(group);
    for (std::size_t group = 0; group < shards.size(); ++group) {
      if (!loses_member(draft_.groups()[group]))
        kept.insert(group);
      for (const auto shard : shards[group]) {
        if (!must_move(shard, draft_.groups()[group]))
          continue;
        if (move_to_successor(shard, group))
          placed_.emplace_back(shard, group);
        else
          ++unplaced;
      }
    }
    return {draft_.finish(kept, replicas_), unplaced};
  }

private:
  [[nodiscard]] bool loses_member(const member_list& members) const {
    return std::ranges::any_of(members, [this](const group_member& each) { return leaving_.contains(each); });
  }

  // An earlier plan's successor may have filled up since.
  [[nodiscard]] bool must_move(shard_id shard, const member_list& wanted) const {
    const auto has_room = [&](const group_member& each) { return draft_.has_room(each, shard); };
    return loses_member(wanted) || (loses_member(draft_.holders(shard)) && !std::ranges::all_of(wanted, has_room));
  }

  /// Returns whether the shard has got a successor. `group` is where the map wants the shard.
  bool move_to_successor(shard_id shard, std::size_t group) {
    const auto members = draft_.groups()[group];
    const auto has_room = [&](const group_member& each) { return draft_.has_room(each, shard); };
    const auto stays = [&](const group_member& each) {
      return !leaving_.contains(each) && facts_.has(each) && has_room(each);
    };
    member_list chosen;
    std::ranges::copy_if(members, std::back_inserter(chosen), stays);
    auto successor = members;
    const auto staying = chosen;
    for (auto& each : successor) {
      if (std::ranges::count(staying, each) > 0)
        continue;
      const auto substitute = substitute_for(each.id, shard, group, chosen);
      if (!substitute)
        return false;
      chosen.push_back(each = *substitute);
      substitutes_.emplace(group, each.id);
    }
    const auto connected =
        std::ranges::count_if(chosen, [this](const auto& each) { return facts_.is_connected(each); });
    if (2 * connected <= std::ssize(chosen) || !std::ranges::all_of(chosen, has_room))
      return false;
    if (successor.front().id != members.front().id) // A substitute does not get the leader's work, too.
      std::rotate(successor.begin(), successor.begin() + 1, successor.end());
    draft_.assign(shard, draft_.index_of(successor));
    return true;
  }

  // A node's new disk comes first. One substitute takes all it has budget for, since each further one needs a group.
  [[nodiscard]] std::optional<group_member> substitute_for(peer_id lost, shard_id shard, std::size_t group,
                                                           const member_list& chosen) {
    const auto limit = std::max(zone_limit_, most_in_one_zone(facts_.zones, draft_.groups()[group]));
    const auto in_zone_of = [&](const group_member& each) {
      return TROUPE_MUTANT(rereplication_ignores_zones) ? 0 : members_in_zone_of(facts_.zones, chosen, each.id);
    };
    member_list suitable;
    std::ranges::copy_if(disks_, std::back_inserter(suitable), [&](const group_member& each) {
      return facts_.is_connected(each) && !leaving_.contains(each) && !giving_way_.contains(each.id)
          && !has_node(chosen, each.id) && in_zone_of(each) < limit;
    });
    const auto best = best_ranked(suitable, [&](const group_member& each) {
      return rank_if(draft_.has_room(each, shard), each.id != lost, in_zone_of(each), !draft_.holds(each, shard),
                     !substitutes_.contains({group, each.id}), draft_.load_of_node(each.id));
    });
    if (best)
      return best;
    for (const auto& each : suitable)
      if (make_room(each, shard))
        return each;
    return std::nullopt;
  }

  /// Gives the shards that this search has placed at `node` other successors, until `shard` fits there.
  [[nodiscard]] bool make_room(const group_member& node, shard_id shard) {
    if (!searched_.insert(node.id).second)
      return false;
    giving_way_.insert(node.id);
    for (const auto& [other, group] : placed_)
      if (has_node(draft_.groups()[draft_.group_of(other)], node.id) && !draft_.holds(node, other)
          && move_to_successor(other, group) && draft_.has_room(node, shard))
        break;
    giving_way_.erase(node.id);
    const bool fits = draft_.has_room(node, shard);
    if (fits)
      searched_ = giving_way_;
    return fits;
  }

  plan_draft draft_;
  const cluster_facts& facts_;
  const std::set<group_member>& leaving_;
  std::uint32_t replicas_;
  std::size_t zone_limit_ = zone_limit(facts_, replicas_);
  member_list disks_ = disks_in(facts_);
  std::set<std::pair<std::size_t, peer_id>> substitutes_; ///< With the group in which they take a place.
  std::vector<std::pair<shard_id, std::size_t>> placed_;  ///< With the group where the map wants them.
  std::set<peer_id> giving_way_;                          ///< `make_room` is running for them.
  std::set<peer_id> searched_;                            ///< By `make_room`, since its last success.
};

} // namespace

bool cluster_facts::has(const group_member& member) const {
  const auto found = nodes.find(member.id);
  return found != nodes.end() && found->second.disk == member;
}

bool cluster_facts::is_connected(const group_member& member) const {
  return has(member) && nodes.at(member.id).is_connected;
}

std::uint64_t memory_for_move(std::uint64_t bytes) {
  return 2 * bytes - std::min(bytes, spare_memory);
}

bool share_zone(const zone_names& zones, peer_id a, peer_id b) {
  return a == b || (zones.contains(a) && zones.contains(b) && zones.at(a) == zones.at(b));
}

std::size_t most_in_one_zone(const zone_names& zones, const member_list& members) {
  std::size_t most = 0;
  for (const auto& each : members)
    most = std::max(most, members_in_zone_of(zones, members, each.id));
  return most;
}

std::size_t zone_limit(const cluster_facts& facts, std::size_t replicas) {
  for (std::size_t limit = 1; limit < replicas; ++limit) {
    member_list group;
    for (const auto& [id, node] : facts.nodes)
      if (may_join(facts.zones, group, id, limit))
        group.push_back(node.disk);
    if (group.size() >= replicas)
      return limit;
  }
  return replicas;
}

planned plan_rebalance(const shard_map& map, const cluster_facts& facts, std::uint32_t replicas) {
  plan_draft draft{map, facts};
  call_off_blocked_moves(draft, map);
  const auto present = draft.groups().size();
  std::vector<std::size_t> targets;
  const bool undoes_rereplication =
      std::ranges::any_of(map.notes.absent, [&](peer_id id) { return facts.nodes.contains(id); });
  for (const auto& members : group_chooser{draft, facts, replicas, undoes_rereplication}.choose())
    targets.push_back(draft.index_of(members));
  for (shard_id shard = 0; shard < map.owners.size(); ++shard)
    if (draft.group_of(shard) == plan_draft::nowhere)
      draft.assign(shard, targets[shard * targets.size() / map.owners.size()]);
  const std::set<std::size_t> kept{targets.begin(), targets.end()};
  const std::set<shard_id> none;
  shard_balancer balancer{draft, targets, TROUPE_MUTANT(rebalance_ignores_pins) ? none : map.notes.pinned};
  std::size_t unplaced = 0;
  for (std::size_t group = 0; group < present; ++group) {
    if (kept.contains(group))
      continue;
    balancer.empty_group(group);
    const auto& members = draft.groups()[group];
    if (!std::ranges::all_of(members, [&](const group_member& each) { return facts.has(each); })
        || most_in_one_zone(facts.zones, members) > zone_limit(facts, replicas))
      unplaced += draft.shards_of(group).size();
  }
  const auto released = balancer.release_pins();
  balancer.even_out();
  auto plan = draft.finish(kept, replicas);
  for (const auto& [shard, group] : released)
    if (draft.group_of(shard) != group)
      plan.notes.pinned.erase(shard);
  return {std::move(plan), unplaced};
}

planned plan_successors(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving) {
  return successor_finder{map, facts, leaving}.find();
}

bool changes_placement(const shard_plan& plan, const shard_map& map) {
  std::set<member_list> joined;
  for (const auto id : map.configuration.joined)
    joined.insert(map.groups.at(id).members);
  if (joined != std::set<member_list>{plan.groups.begin(), plan.groups.end()})
    return true;
  for (shard_id shard = 0; shard < plan.wanted.size(); ++shard)
    if (plan.groups[plan.wanted[shard]] != map.groups.at(map.configuration.wanted[shard]).members)
      return true;
  return false;
}

} // namespace troupe::sharding
