/// \file
/// A plan while the planner works on it.
#pragma once

#include "actors/shards/map/planner.hpp"

namespace troupe::sharding {

/// Begins as the map's configuration, and counts what each assignment costs. Groups are named by their index.
class plan_draft {
public:
  static constexpr std::size_t nowhere = std::numeric_limits<std::size_t>::max();

  /// `map` and `facts` must outlive the draft.
  plan_draft(const shard_map& map, const cluster_facts& facts);

  /// Returns the index of the group with these members, and adds it if it is new.
  [[nodiscard]] std::size_t index_of(const member_list& members);
  [[nodiscard]] const std::vector<member_list>& groups() const { return groups_; }
  [[nodiscard]] std::size_t group_of(shard_id shard) const { return wanted_[shard]; }
  /// Returns the group's shards, the heaviest first.
  [[nodiscard]] std::vector<shard_id> shards_of(std::size_t group) const;
  [[nodiscard]] std::set<std::size_t> empty_groups() const;
  /// `group` may be `nowhere`.
  void assign(shard_id shard, std::size_t group);

  /// Returns the shard's bytes and a little more, so that empty shards spread evenly, too.
  [[nodiscard]] std::uint64_t weight(shard_id shard) const { return bytes_[shard] + least_weight_; }
  [[nodiscard]] std::uint64_t total_weight() const;
  [[nodiscard]] std::uint64_t load_of_group(std::size_t group) const { return group_loads_[group]; }
  [[nodiscard]] std::uint64_t load_of_node(peer_id node) const;

  /// Returns the members of the shard's present owner.
  [[nodiscard]] const member_list& holders(shard_id shard) const;
  [[nodiscard]] bool holds(const group_member& member, shard_id shard) const;
  /// Returns whether the member holds the shard, or has budget for it beside all that is assigned to it.
  /// The largest of those may arrive last. A shard that leaves frees no budget, since it may move later still.
  [[nodiscard]] bool has_room(const group_member& member, shard_id shard) const;
  /// Returns whether all members of the group have budget for the shard.
  [[nodiscard]] bool fits(shard_id shard, std::size_t group) const;

  /// Returns the plan with the groups that have shards, and those in `kept`.
  [[nodiscard]] shard_plan finish(const std::set<std::size_t>& kept, std::uint32_t replicas) const;

private:
  /// The shards that a member is to get.
  struct arrivals {
    std::uint64_t bytes = 0;
    std::multiset<std::uint64_t> sizes;
  };

  const shard_map& map_;
  const cluster_facts& facts_;
  std::vector<std::uint64_t> bytes_;
  std::uint64_t least_weight_ = 1;
  std::vector<member_list> groups_;
  std::vector<std::size_t> wanted_;
  std::vector<std::uint64_t> group_loads_;
  std::map<peer_id, std::uint64_t> node_loads_;
  std::map<group_member, arrivals> arrivals_;
};

} // namespace troupe::sharding
