/// \file
/// The changes that group 0's leader makes by itself: it founds the groups, repairs them, and deletes replaced ones.
#pragma once

#include "actors/shards/map/capacity_search.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "messages/feature_level.hpp"
#include "messages/membership.hpp"
#include "troupe/shards.hpp"

namespace troupe::sharding {

/// Every node runs a placer, so that a new leader knows since when a node is silent.
class placer {
public:
  /// The founding waits this long for the founders' zones, and for the level that can use them.
  static constexpr duration founding_timeout = std::chrono::seconds{10};
  /// A node that has returned counts as back after this time, or after `repair_after` if that is shorter.
  static constexpr duration return_after = std::chrono::seconds{30};
  /// A replacement removes its node, and then invites it again. So a removed node keeps its place for this long.
  static constexpr duration removal_timeout = std::chrono::seconds{10};
  /// A capacity search waits this long after a move or another search, so that nodes can report freed memory.
  static constexpr duration capacity_settles_after = std::chrono::seconds{5};

  struct output {
    std::string command; ///< For the controller; empty if there is none. It names the configuration that it is for.
    std::string log = {};
    obstacle blocked = {};
  };

  explicit placer(shard_options options) : options_{std::move(options)} {}

  /// `facts` has all members of `roster` that have joined.
  [[nodiscard]] output step(const shard_map& map, const membership& roster, const cluster_facts& facts,
                            const level_state& levels, instant now);
  /// Returns whether the member had been connected, or not connected, for `span` at the last step.
  /// Returns false for a removed node.
  [[nodiscard]] bool has_been(peer_id node, bool is_connected, duration span) const;

private:
  /// Since when a node is connected, or is not.
  struct presence {
    bool is_connected = false;
    instant since;
    bool is_removed = false; ///< Groups name it, and the roster does not. That also sets `since`.
    /// When this node's re-replication first waited for a returning node.
    std::optional<instant> delayed_since = {};
  };

  void follow_nodes(const shard_map& map, const membership& roster, const cluster_facts& facts);
  [[nodiscard]] duration return_time() const;
  [[nodiscard]] bool is_back(peer_id node) const;
  [[nodiscard]] bool stays_removed(peer_id node) const;
  /// Returns whether a silent node's re-replication may still wait. The first call for a silence begins that wait.
  [[nodiscard]] bool delay_rereplication(peer_id node);
  [[nodiscard]] output found(const shard_map& map, const membership& roster, const cluster_facts& facts,
                             const level_state& levels);
  [[nodiscard]] output mend_ring(const shard_map& map, const membership& roster) const;
  /// Returns the controller's own rebalance, which makes a ring of `nodes`. No nodes: all members.
  [[nodiscard]] static output ring_of(const std::set<peer_id>& nodes, const shard_map& map, const membership& roster,
                                      std::uint32_t replicas);
  [[nodiscard]] output rereplicate(const shard_map& map, const cluster_facts& facts);
  /// Returns the plan to log instead of `successors`, which has found no budget for some shards.
  [[nodiscard]] shard_plan make_room(const shard_map& map, const cluster_facts& facts,
                                     const std::set<group_member>& leaving, shard_plan successors);
  [[nodiscard]] output take_back(const shard_map& map, const cluster_facts& facts) const;
  [[nodiscard]] output delete_empty_group(const shard_map& map);

  shard_options options_;
  std::map<peer_id, presence> nodes_;       ///< Of all members, and of removed ones that hold shards.
  std::map<group_id, instant> empty_since_; ///< Of replaced groups.
  std::optional<instant> unfounded_since_;
  instant search_due_{};
  std::set<group_member> searched_for_; ///< The leaving members of the last search for budget, while budget is short.
  capacity_verdict verdict_ = capacity_verdict::unknown; ///< Of that search.
  instant now_{};
};

} // namespace troupe::sharding
