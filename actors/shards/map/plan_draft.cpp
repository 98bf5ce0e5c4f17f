#include "actors/shards/map/plan_draft.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::sharding {

plan_draft::plan_draft(const shard_map& map, const cluster_facts& facts)
    : map_{map}, facts_{facts}, bytes_{facts.bytes}, wanted_(map.owners.size(), nowhere) {
  bytes_.resize(wanted_.size());
  least_weight_ += std::accumulate(bytes_.begin(), bytes_.end(), std::uint64_t{}) / (32 * bytes_.size());
  for (const auto id : map.configuration.joined)
    static_cast<void>(index_of(map.groups.at(id).members));
  for (shard_id shard = 0; shard < wanted_.size(); ++shard)
    if (const auto found = map.groups.find(map.configuration.wanted[shard]); found != map.groups.end())
      assign(shard, index_of(found->second.members));
}

std::size_t plan_draft::index_of(const member_list& members) {
  const auto index = static_cast<std::size_t>(std::ranges::find(groups_, members) - groups_.begin());
  if (index == groups_.size()) {
    groups_.push_back(members);
    group_loads_.push_back(0);
  }
  return index;
}

std::vector<shard_id> plan_draft::shards_of(std::size_t group) const {
  std::vector<shard_id> shards;
  for (shard_id shard = 0; shard < wanted_.size(); ++shard)
    if (wanted_[shard] == group)
      shards.push_back(shard);
  std::ranges::stable_sort(shards, std::greater{}, [this](shard_id shard) { return bytes_[shard]; });
  return shards;
}

std::set<std::size_t> plan_draft::empty_groups() const {
  std::set<std::size_t> empty;
  for (std::size_t group = 0; group < groups_.size(); ++group)
    if (group_loads_[group] == 0)
      empty.insert(group);
  return empty;
}

void plan_draft::assign(shard_id shard, std::size_t group) {
  const auto count = [&](std::size_t at, bool adds) {
    if (at == nowhere)
      return;
    const auto change = [adds](std::uint64_t& sum, std::uint64_t by) { sum = adds ? sum + by : sum - by; };
    change(group_loads_[at], weight(shard));
    for (const auto& member : groups_[at]) {
      change(node_loads_[member.id], weight(shard));
      if (holds(member, shard))
        continue;
      auto& [bytes, sizes] = arrivals_[member];
      change(bytes, bytes_[shard]);
      if (adds)
        sizes.insert(bytes_[shard]);
      else
        sizes.erase(sizes.find(bytes_[shard]));
    }
  };
  count(std::exchange(wanted_[shard], group), false);
  count(group, true);
}

std::uint64_t plan_draft::total_weight() const {
  return std::accumulate(bytes_.begin(), bytes_.end(), least_weight_ * bytes_.size());
}

std::uint64_t plan_draft::load_of_node(peer_id node) const {
  const auto found = node_loads_.find(node);
  return found != node_loads_.end() ? found->second : 0;
}

const member_list& plan_draft::holders(shard_id shard) const {
  static const member_list none;
  const auto owner = map_.groups.find(map_.owners[shard]);
  return owner != map_.groups.end() ? owner->second.members : none;
}

bool plan_draft::holds(const group_member& member, shard_id shard) const {
  return std::ranges::count(holders(shard), member) > 0;
}

bool plan_draft::has_room(const group_member& member, shard_id shard) const {
  if (holds(member, shard))
    return true;
  if (!facts_.has(member))
    return false;
  const auto& node = facts_.nodes.at(member.id);
  if (node.inherits && std::ranges::count(holders(shard), member.id, &group_member::id) > 0)
    return true;
  const bool is_counted = wanted_[shard] != nowhere && std::ranges::count(groups_[wanted_[shard]], member) > 0;
  auto bytes = is_counted ? 0 : bytes_[shard];
  auto largest = bytes_[shard];
  if (const auto found = arrivals_.find(member); found != arrivals_.end() && !found->second.sizes.empty()) {
    bytes += found->second.bytes;
    largest = std::max(largest, *found->second.sizes.rbegin());
  }
  return bytes - largest + memory_for_move(largest) < node.budget;
}

bool plan_draft::fits(shard_id shard, std::size_t group) const {
  return std::ranges::all_of(groups_[group], [&](const group_member& each) { return has_room(each, shard); });
}

shard_plan plan_draft::finish(const std::set<std::size_t>& kept, std::uint32_t replicas) const {
  shard_plan plan{map_.configuration.number, replicas, {}, {}, map_.notes};
  plan.notes.zones = facts_.zones;
  std::map<std::size_t, std::uint32_t> indices;
  for (std::size_t group = 0; group < groups_.size(); ++group)
    if (group_loads_[group] > 0 || kept.contains(group)) {
      indices[group] = static_cast<std::uint32_t>(plan.groups.size());
      plan.groups.push_back(groups_[group]);
    }
  for (const auto group : wanted_)
    plan.wanted.push_back(indices.at(group));
  return plan;
}

} // namespace troupe::sharding
