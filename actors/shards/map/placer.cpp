#include "actors/shards/map/placer.hpp"

#include "actors/shards/map/placement_rules.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

/// Returns the members of the groups that have shards, or are to get some.
std::set<group_member> members_with_shards(const shard_map& map) {
  std::set<group_member> members;
  for (const auto& [id, group] : map.groups)
    if (map.configuration.joined.contains(id) || map.is_in_use(id))
      members.insert(group.members.begin(), group.members.end());
  return members;
}

/// A node that is being drained counts as not connected, so that it gets no shards.
cluster_facts without_draining(cluster_facts facts, const shard_map& map) {
  for (const auto& each : draining_members(map))
    if (facts.has(each))
      facts.nodes.at(each.id).is_connected = false;
  return facts;
}

std::string ids_with_commas(const std::set<peer_id>& nodes) {
  std::string all;
  for (const auto id : nodes)
    all += (all.empty() ? "" : ",") + text(id);
  return all;
}

/// No verdict: the search is still to come.
obstacle lack_of_capacity(std::size_t shards, std::optional<capacity_verdict> verdict) {
  auto why = text(shards) + " shards find no connected node with room in a suitable zone";
  if (verdict == capacity_verdict::nothing_fits)
    why += ", and no moves of unpinned shards make room for all";
  else if (verdict)
    why += ", and the search for moves that make room has reached its bound";
  return {std::move(why), "start the lost node, add one to its zone, or raise a memory limit"};
}

} // namespace

placer::output placer::step(const shard_map& map, const membership& roster, const cluster_facts& facts,
                            const level_state& levels, instant now) {
  now_ = now;
  if (map.shards_to_move() > 0)
    search_due_ = now + capacity_settles_after;
  follow_nodes(map, roster, facts);
  auto deletion = delete_empty_group(map);
  if (!options_.places_groups || roster.members.empty())
    return deletion;
  if (map.configuration.number == 0)
    return found(map, roster, facts, levels);
  const auto is_unknown = [&](const group_member& each) { return each.since > roster.version; };
  if (map.configuration.joined.empty() || std::ranges::any_of(members_with_shards(map), is_unknown))
    return deletion; // The roster and the map arrive apart. A member that the roster lacks would count as removed.
  const bool plans = has_feature(levels.in_force, feature::shard_plans);
  auto out = plans ? rereplicate(map, without_draining(facts, map)) : mend_ring(map, roster);
  const auto otherwise = [&out](output next) {
    if (out.command.empty())
      out = {std::move(next.command), std::move(next.log), std::move(out.blocked)};
  };
  if (plans)
    otherwise(take_back(map, facts));
  if (plans && facts.zones != map.notes.zones) // A later leader needs the zones of nodes that never report to it.
    otherwise({encode(plan_successors(map, facts, {}).plan)});
  otherwise(std::move(deletion));
  return out;
}

void placer::follow_nodes(const shard_map& map, const membership& roster, const cluster_facts& facts) {
  std::map<peer_id, presence> nodes;
  for (const auto& each : members_with_shards(map))
    nodes[each.id] = {false, now_, true};
  for (const auto& [id, member] : roster.members)
    nodes[id] = {facts.is_connected({id, member.since}), now_};
  for (auto& [id, node] : nodes)
    if (const auto before = nodes_.find(id); before != nodes_.end() && before->second.is_connected == node.is_connected
        && before->second.is_removed == node.is_removed)
      node = before->second;
  nodes_ = std::move(nodes);
}

bool placer::has_been(peer_id node, bool is_connected, duration span) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && !found->second.is_removed && found->second.is_connected == is_connected
      && now_ - found->second.since >= span;
}

bool placer::stays_removed(peer_id node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.is_removed && now_ - found->second.since >= removal_timeout;
}

duration placer::return_time() const {
  return std::min(return_after, options_.repair_after.value_or(return_after));
}

bool placer::is_back(peer_id node) const {
  return has_been(node, true, return_time());
}

// The wait does not begin anew, or a node that keeps restarting would prevent all re-replication.
bool placer::delay_rereplication(peer_id node) {
  auto& since = nodes_.at(node).delayed_since;
  if (!since)
    since = now_;
  return now_ - *since < return_time();
}

placer::output placer::found(const shard_map& map, const membership& roster, const cluster_facts& facts,
                             const level_state& levels) {
  const bool plans = has_feature(levels.in_force, feature::shard_plans);
  if (!facts.zones.empty() && has_feature(levels.own.supported, feature::shard_plans)) {
    const auto since = unfounded_since_.value_or(now_);
    unfounded_since_ = since;
    const bool knows_all = std::ranges::all_of(facts.nodes, [](const auto& each) { return each.second.is_connected; });
    if (!(plans && knows_all) && now_ - since < founding_timeout)
      return {};
    if (plans && facts.nodes.size() >= options_.replicas)
      return {encode(plan_rebalance(map, facts, options_.replicas).plan)};
  }
  return ring_of({}, map, roster, options_.replicas);
}

// A member leaves its groups at once if it was declared lost, or if its new disk is connected.
// A silent one gets time, and more while other nodes are returning: it may follow them soon.
placer::output placer::rereplicate(const shard_map& map, const cluster_facts& facts) {
  const auto members = members_with_shards(map);
  std::set<peer_id> silent;
  for (const auto& each : members)
    if (has_been(each.id, false, {}))
      silent.insert(each.id);
  const bool is_one_zone = TROUPE_MUTANT(rereplicates_in_wide_outage)
      || std::ranges::all_of(silent, [&](peer_id id) { return share_zone(facts.zones, id, *silent.begin()); });
  const auto returning = std::ranges::find_if(
      members, [this](const group_member& each) { return has_been(each.id, true, {}) && !is_back(each.id); });
  output out;
  std::set<group_member> leaving;
  std::set<peer_id> absent;
  for (const auto& each : members) {
    const bool is_overdue = options_.repair_after && has_been(each.id, false, *options_.repair_after);
    if (is_overdue && !is_one_zone)
      out.blocked = {"the silent nodes " + ids_with_commas(silent) + " share no zone, so this may be a partition",
                     "start them, or " + terms().remove_each + " that is lost"};
    else if (is_overdue && returning != members.end() && !map.notes.absent.contains(each.id)
             && delay_rereplication(each.id))
      out.blocked = {"node " + text(returning->id) + " has just returned, and node " + text(each.id) + " may follow",
                     "start that node, or wait for up to 30 seconds"};
    else if (is_overdue)
      absent.insert(each.id);
    if (absent.contains(each.id) || is_declared_lost(map, each) || stays_removed(each.id)
        || (!facts.has(each) && has_been(each.id, true, {})))
      leaving.insert(each);
  }
  if (leaving.empty() || (TROUPE_MUTANT(no_rereplication) && !absent.empty()))
    return out;
  auto [plan, unplaced] = plan_successors(map, facts, leaving);
  if (unplaced > 0) {
    plan = make_room(map, facts, leaving, std::move(plan));
    if (const bool is_searched = searched_for_ == leaving; !is_searched || verdict_ != capacity_verdict::fits)
      out.blocked = lack_of_capacity(unplaced, is_searched ? std::optional{verdict_} : std::nullopt);
  } else {
    searched_for_.clear();
  }
  if (changes_placement(plan, map)) {
    std::set<peer_id> ids;
    for (const auto& each : leaving)
      ids.insert(each.id);
    for (const auto& each : draining_members(map)) // It must get no shards when it returns.
      absent.erase(each.id);
    plan.notes.absent.merge(absent);
    out.command = encode(plan);
    out.log = "event=shard_repair lost_nodes=" + ids_with_commas(ids) + " unplaced_shards=" + text(unplaced);
  }
  return out;
}

// While all shards can fit, the search alone moves them. A successor could take budget that the search needs.
shard_plan placer::make_room(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving,
                             shard_plan successors) {
  std::optional<shard_plan> searched;
  if (now_ >= search_due_) {
    auto found = plan_capacity(map, facts, leaving);
    searched = std::move(found.plan);
    search_due_ = now_ + capacity_settles_after;
    searched_for_ = leaving;
    verdict_ = found.verdict;
  }
  auto plan = searched ? std::move(*searched) : plan_without_blocked_moves(map, facts);
  // A move that fails for another reason than budget may fail forever, and no search runs while it is wanted.
  const auto is_retried = [&](shard_id shard) { return map.configuration.wanted[shard] != map.owners[shard]; };
  if (verdict_ == capacity_verdict::fits && std::ranges::any_of(facts.cancelled, is_retried)
      && !changes_placement(plan, map))
    searched_for_.clear();
  if ((searched_for_ != leaving || verdict_ != capacity_verdict::fits) && changes_placement(successors, map))
    return successors;
  return plan;
}

placer::output placer::take_back(const shard_map& map, const cluster_facts& facts) const {
  std::set<peer_id> returned;
  for (const auto id : map.notes.absent)
    if (is_back(id) && !TROUPE_MUTANT(returned_node_stays_empty))
      returned.insert(id);
  if (returned.empty())
    return {};
  auto holders = returned;
  for (const auto id : map.configuration.joined)
    for (const auto& each : map.groups.at(id).members)
      holders.insert(each.id);
  if (holders.size() < map.replicas
      || !std::ranges::all_of(holders, [this](auto id) { return has_been(id, true, {}); }))
    return {};
  auto among = facts;
  std::erase_if(among.nodes, [&](const auto& each) { return !holders.contains(each.first); });
  auto plan = plan_rebalance(map, among, map.replicas).plan;
  std::erase_if(plan.notes.absent, [&](peer_id id) { return returned.contains(id) || !nodes_.contains(id); });
  return {encode(plan), "event=shard_return nodes=" + ids_with_commas(returned)};
}

placer::output placer::delete_empty_group(const shard_map& map) {
  output out;
  std::map<group_id, instant> empty;
  for (const auto& [id, group] : map.groups)
    if (group.is_replaced && !map.is_in_use(id)) {
      empty[id] = empty_since_.contains(id) ? empty_since_.at(id) : now_;
      if (out.command.empty() && now_ - empty[id] >= options_.deletes_after)
        out.command = encode(
            change_command{.what = shard_change::kind::remove, .groups = {id}, .based_on = map.configuration.number});
    }
  empty_since_ = std::move(empty);
  return out;
}

} // namespace troupe::sharding
