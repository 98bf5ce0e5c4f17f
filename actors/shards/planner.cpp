#include "actors/shards/planner.hpp"

#include "actors/shards/plan_draft.hpp"
#include "messages/mutant.hpp"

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

/// Returns the item with the lowest rank, and the first of equal ones. An item without a rank is out of the question.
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
class group_chooser {
public:
  group_chooser(const plan_draft& present, const cluster_facts& facts, std::size_t replicas)
      : present_{present}, facts_{facts}, replicas_{replicas}, limit_{zone_limit(facts, replicas)} {}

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
  /// Returns the members that can stay in the largest group that the node leads.
  [[nodiscard]] member_list kept_members(const group_member& leader) const {
    const auto& all = present_.groups();
    std::optional<std::size_t> led;
    for (std::size_t i = 0; i < all.size(); ++i)
      if (all[i].front().id == leader.id && (!led || present_.load_of_group(i) > present_.load_of_group(*led)))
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
      return rank_if(facts_.nodes.at(to).room > 0 && may_join(facts_.zones, without_member(members, from), to, limit_),
                     std::ranges::count(present_.groups(), members), counts.at(to) - counts.at(from.id));
    });
    if (best)
      groups_[std::get<0>(*best)][std::get<1>(*best)] = std::get<2>(*best);
    return best.has_value();
  }

  const plan_draft& present_;
  const cluster_facts& facts_;
  std::size_t replicas_;
  std::size_t limit_;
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

  /// Moves the shards of a replaced group to targets with room. The others stay.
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

  /// Evens out again, and also moves the shards of groups that are too large with pinned ones alone. Returns those.
  [[nodiscard]] std::set<shard_id> move_pinned() {
    std::map<shard_id, std::size_t> released;
    const auto is_pinned = [this](shard_id shard) { return pinned_.contains(shard); };
    for (const auto group : targets_)
      if (const auto shards = draft_.shards_of(group);
          draft_.load_of_group(group) > mean_ + mean_ / 20 && std::ranges::all_of(shards, is_pinned))
        for (const auto shard : shards) {
          pinned_.erase(shard);
          released[shard] = group;
        }
    if (!released.empty())
      even_out();
    std::set<shard_id> moved;
    for (const auto& [shard, group] : released)
      if (draft_.group_of(shard) != group)
        moved.insert(shard);
    return moved;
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

/// How scarce each node's room is. A shard prefers the nodes with the lowest price.
using room_prices = std::map<peer_id, int>;

/// One attempt to give shards their successors.
class successor_finder {
public:
  successor_finder(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving,
                   const room_prices& prices)
      : draft_{map, facts}, facts_{facts}, leaving_{leaving}, prices_{prices}, replicas_{map.replicas} {}

  [[nodiscard]] planned find() {
    std::set<std::size_t> kept;
    std::size_t unplaced = 0;
    std::vector<std::vector<shard_id>> shards(draft_.groups().size());
    for (std::size_t group = 0; group < shards.size(); ++group)
      shards[group] = draft_.shards_of(group);
    for (std::size_t group = 0; group < shards.size(); ++group) {
      const auto members = draft_.groups()[group];
      if (!loses_member(members))
        kept.insert(group);
      substitutes_.clear();
      for (const auto shard : shards[group])
        if (must_move(shard, members) && !move_to_successor(shard, members))
          ++unplaced;
    }
    return {draft_.finish(kept, replicas_), unplaced};
  }

  /// Returns the nodes that `find` has filled, and that would have served a later shard better.
  [[nodiscard]] const std::set<peer_id>& scarce_nodes() const { return scarce_; }

private:
  [[nodiscard]] bool loses_member(const member_list& members) const {
    return std::ranges::any_of(members, [this](const group_member& each) { return leaving_.contains(each); });
  }

  // An earlier plan's successor may have filled up since.
  [[nodiscard]] bool must_move(shard_id shard, const member_list& wanted) const {
    const auto has_room = [&](const group_member& each) { return draft_.has_room(each, shard); };
    return loses_member(wanted) || (loses_member(draft_.holders(shard)) && !std::ranges::all_of(wanted, has_room));
  }

  [[nodiscard]] bool move_to_successor(shard_id shard, const member_list& members) {
    const auto limit = std::max(zone_limit_, most_in_one_zone(facts_.zones, members));
    const auto stays = [&](const group_member& each) {
      return !leaving_.contains(each) && facts_.has(each) && draft_.has_room(each, shard);
    };
    member_list chosen;
    std::ranges::copy_if(members, std::back_inserter(chosen), stays);
    auto successor = members;
    for (auto& each : successor) {
      if (stays(each))
        continue;
      const auto substitute = substitute_for(each.id, shard, chosen, limit);
      if (!substitute)
        return false;
      chosen.push_back(each = *substitute);
      substitutes_.insert(each.id);
      used_.insert(each.id);
    }
    const auto connected =
        std::ranges::count_if(chosen, [this](const auto& each) { return facts_.is_connected(each); });
    if (2 * connected <= std::ssize(chosen))
      return false;
    if (successor.front().id != members.front().id) // A substitute does not get the leader's work, too.
      std::rotate(successor.begin(), successor.begin() + 1, successor.end());
    draft_.assign(shard, draft_.index_of(successor));
    return true;
  }

  // A node's new disk comes first. One substitute takes all it has room for, since each further one needs a group.
  [[nodiscard]] std::optional<group_member> substitute_for(peer_id lost, shard_id shard, const member_list& chosen,
                                                           std::size_t limit) {
    std::vector<peer_id> filled;
    const auto best = best_ranked(disks_, [&](const group_member& each) {
      const auto in_zone = TROUPE_MUTANT(H25) ? 0 : members_in_zone_of(facts_.zones, chosen, each.id);
      const bool is_suitable =
          facts_.is_connected(each) && !leaving_.contains(each) && !has_node(chosen, each.id) && in_zone < limit;
      const bool is_possible = is_suitable && draft_.has_room(each, shard);
      if (is_suitable && !is_possible && used_.contains(each.id))
        filled.push_back(each.id);
      return rank_if(is_possible, each.id != lost, in_zone, !draft_.holds(each, shard), price_of(each.id),
                     !substitutes_.contains(each.id), draft_.load_of_node(each.id));
    });
    for (const auto id : filled)
      if (!best || price_of(id) < price_of(best->id))
        scarce_.insert(id);
    return best;
  }

  [[nodiscard]] int price_of(peer_id node) const { return prices_.contains(node) ? prices_.at(node) : 0; }

  plan_draft draft_;
  const cluster_facts& facts_;
  const std::set<group_member>& leaving_;
  const room_prices& prices_;
  std::uint32_t replicas_;
  std::size_t zone_limit_ = zone_limit(facts_, replicas_);
  member_list disks_ = disks_in(facts_);
  std::set<peer_id> substitutes_; ///< In the present group.
  std::set<peer_id> used_;        ///< The substitutes of all groups.
  std::set<peer_id> scarce_;
};

} // namespace

bool cluster_facts::has(const group_member& member) const {
  const auto found = nodes.find(member.id);
  return found != nodes.end() && found->second.disk == member;
}

bool cluster_facts::is_connected(const group_member& member) const {
  return has(member) && nodes.at(member.id).is_connected;
}

std::uint64_t room_for_move(std::uint64_t bytes) {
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
  for (const auto& members : group_chooser{draft, facts, replicas}.choose())
    targets.push_back(draft.index_of(members));
  for (shard_id shard = 0; shard < map.owners.size(); ++shard)
    if (draft.group_of(shard) == plan_draft::nowhere)
      draft.assign(shard, targets[shard * targets.size() / map.owners.size()]);
  const std::set<std::size_t> kept{targets.begin(), targets.end()};
  const std::set<shard_id> none;
  shard_balancer balancer{draft, targets, TROUPE_MUTANT(H29) ? none : map.notes.pinned};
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
  balancer.even_out();
  const auto unpinned = balancer.move_pinned();
  auto plan = draft.finish(kept, replicas);
  std::erase_if(plan.notes.pinned, [&](shard_id shard) { return unpinned.contains(shard); });
  return {std::move(plan), unplaced};
}

// An early group may take the room that a later one needs. So that room costs more in the next attempt, as in an
// auction.
planned plan_successors(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving) {
  constexpr int most_attempts = 8;
  room_prices prices;
  planned best;
  for (int attempts = 0; attempts < most_attempts; ++attempts) {
    successor_finder finder{map, facts, leaving, prices};
    if (auto next = finder.find(); attempts == 0 || next.unplaced < best.unplaced)
      best = std::move(next);
    if (best.unplaced == 0 || finder.scarce_nodes().empty())
      break;
    for (const auto id : finder.scarce_nodes())
      ++prices[id];
  }
  return best;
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
