/// \file
/// Follows the shard map, gives each data group its watch, and judges the replicas that nodes create and delete.
#pragma once

#include "stage/cluster/node.hpp"
#include "stage/shards/shard_ledger.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

class stage_world;

/// After all faults, the shards must have arrived within this time.
inline constexpr duration shards_settle_within = std::chrono::seconds{90};

class shard_watch {
public:
  explicit shard_watch(stage_world& world);

  /// Returns what makes that node a sharded one.
  [[nodiscard]] stage_shard_parts parts_of(peer_id id);
  /// A life of the node has begun.
  void welcome(peer_id id);

  /// L12: runs until all shards have arrived, each group has its preferred leader, and all leftovers are deleted.
  void demand_settled();

  [[nodiscard]] shard_ledger& ledger() { return ledger_; }
  /// Returns the map of the replica of group 0 that is furthest.
  [[nodiscard]] const shard_map& map() const { return map_; }
  /// Returns the groups that have owned a shard since then, or were the target of its move. Returns none if it has
  /// lacked an owner.
  [[nodiscard]] std::vector<group_id> groups_of(shard_id shard, instant since) const;
  /// Returns what a node that is alive has last reported. Null before that, and in runs whose gates get the reports.
  [[nodiscard]] std::shared_ptr<const sharding::shard_view> view(peer_id id) const;
  /// Returns the state machine of a node's replica; null if there is none.
  [[nodiscard]] std::shared_ptr<sharding::host> host_at(peer_id id, group_id group) const;

private:
  struct node_record {
    std::shared_ptr<const sharding::shard_view> view;
    std::map<group_id, std::weak_ptr<sharding::host>> hosts;
  };

  [[nodiscard]] sharding::setup setup_at(peer_id id);
  [[nodiscard]] std::shared_ptr<durable_model> open_replica(peer_id id, group_id group, bool is_new);
  [[nodiscard]] std::shared_ptr<state_machine> observe_root(peer_id id, const std::shared_ptr<state_machine>& root);
  [[nodiscard]] std::shared_ptr<state_machine> observe_host(peer_id id, group_id group,
                                                            const std::shared_ptr<sharding::host>& host);
  void note_given_up(const shard_map& map);
  void judge_plan(const command& applied, const shard_map& map);
  void follow(const shard_map& map);
  [[nodiscard]] std::string why_unsettled();
  [[nodiscard]] std::string why_unsettled(peer_id id);

  stage_world& world_;
  shard_ledger ledger_;
  shard_map map_;
  log_index map_index_;
  std::map<shard_id, std::map<group_id, instant>> needed_until_;
  std::map<peer_id, node_record> nodes_;
  std::map<std::pair<peer_id, group_id>, log_index> tails_behind_; ///< Of survivors: their last committed entry.
  std::set<std::pair<uuid, group_id>> replicas_;                   ///< All that have ever run, by disk.
};

} // namespace troupe
