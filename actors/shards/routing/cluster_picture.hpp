/// \file
/// A node's picture of the cluster, merged from all nodes' reports.
#pragma once

#include "actors/shards/map/planner.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "actors/shards/routing/router.hpp"
#include "actors/shards/routing/status_exchange.hpp"
#include "messages/membership.hpp"

namespace troupe::sharding {

/// Returns whether `node` is in the move's target, and cannot share the memory of a replica in its source.
[[nodiscard]] bool gets_copy(const shard_map& map, const shard_move& move, peer_id node);

/// Keeps the highest reported term of each group, and the highest epoch of each shard. Passes both to the router.
class cluster_picture {
public:
  cluster_picture(peer_id self, std::uint32_t shards, router& routes) : self_{self}, shards_{shards}, router_{routes} {}

  void receive(peer_id from, const node_report& report, instant now);
  void lose_notices(peer_id from);
  /// Called when the link from `node` has closed.
  void disconnect(peer_id node);
  /// Called when the link to or from `node` is new. Messages on the old link may be lost.
  void reconnect(peer_id node);
  /// Forgets deleted groups. A given-up group has no leader from then on, whoever claims it.
  void follow(const shard_map& map);
  /// Counts silent nodes as disconnected.
  void tick(instant now);

  [[nodiscard]] bool is_connected(peer_id node) const { return connected_.contains(node); }
  /// Returns what the node and the group's leader have last reported of that replica.
  [[nodiscard]] replica_health health_of(group_id group, peer_id node) const;
  /// Returns whether the node's replica could serve at once as leader.
  [[nodiscard]] bool is_ready(group_id group, peer_id node) const;
  /// Returns the node's last report; null unless it is connected.
  [[nodiscard]] const node_report* report_of(peer_id node) const;
  /// Returns each shard's last reported size. It stays while its group is down. A shard is missing until one arrives.
  [[nodiscard]] const shard_sizes& sizes() const { return sizes_; }
  /// Returns whether a member of `to` has a full disk, or has full memory and needs budget for a shard of `from`.
  [[nodiscard]] bool is_full(const shard_map& map, group_id to, group_id from = no_group) const;
  /// Returns which node lacks the memory to receive the shard, beside the earlier open moves; empty if none does.
  [[nodiscard]] std::string why_no_memory(const shard_map& map, shard_id shard, const shard_move& move) const;
  /// Returns the least that a connected node has reserved for the move, of those that get a copy and have a limit.
  /// Returns nothing if there is no such node.
  [[nodiscard]] std::optional<std::uint64_t> reserved_for(const shard_map& map, const shard_move& move) const;

  /// Returns what the planner needs, for the members that have joined. A silent member keeps its zone from `map`.
  [[nodiscard]] cluster_facts facts(const shard_map& map, const membership& roster) const;

  /// Returns whether `describe` has changed since the last call.
  [[nodiscard]] bool take_change() { return std::exchange(has_changed_, false); }
  [[nodiscard]] std::set<shard_id> take_unsure() { return std::exchange(unsure_, {}); }
  /// `view.map` must be set.
  void describe(shard_view& view) const;

private:
  struct node_record : node_report {
    instant heard_at;
  };

  /// Returns null unless the group has a connected leader.
  [[nodiscard]] const node_report::led_group* leaders_report(group_id group) const;
  /// Returns whether `disk` has replaced one whose shards it can all take, within the margin of its memory limit.
  [[nodiscard]] bool inherits(const shard_map& map, const group_member& disk) const;
  [[nodiscard]] bool needs_memory(const shard_map& map, const group_member& node, group_id source) const;
  /// Returns the members whose full disks make a group refuse writes.
  [[nodiscard]] std::vector<peer_id> disks_that_stop(group_id id, const data_group& group) const;
  void describe_service(shard_view& view) const;
  void note_sizes(const node_report& report);

  peer_id self_;
  std::uint32_t shards_;
  router& router_;
  std::map<group_id, shard_view::leadership> leaders_;
  std::map<peer_id, node_record> connected_;
  shard_sizes sizes_;
  std::set<group_id> given_up_;
  std::set<shard_id> unsure_;
  bool has_changed_ = false;
};

} // namespace troupe::sharding
