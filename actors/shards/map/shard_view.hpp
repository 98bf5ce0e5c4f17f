/// \file
/// The messages between a node's program and its shard coordinator.
#pragma once

#include "messages/evaluation_report.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/shard_map.hpp"
#include "troupe/state_machine.hpp"

#include <algorithm>

namespace troupe::sharding {

/// Whether a group can count on a member's replica. Never renumbered.
enum class replica_health : std::uint8_t {
  sound = 0,
  not_open = 1, ///< Its node is starting, or has not created it.
  damaged = 2,  ///< It cannot vote until its log is repaired.
  disk_full = 3,
  lagging = 4,
  not_connected = 5,
};

/// The clients' operations that a replica has executed as leader, since its node's start.
struct replica_load {
  std::uint64_t commands = 0;
  std::uint64_t queries = 0;
  friend bool operator==(const replica_load&, const replica_load&) = default;
};

/// What a node reports of one of its replicas. The counts begin at the node's start.
struct replica_figures {
  term_number term;
  peer_id leader; ///< `nobody` if the replica knows none.
  log_index commit;
  log_index applied;
  std::uint64_t leader_changes = 0;
  std::uint64_t commit_count = 0; ///< Of `peer_state::commit_times`.
  std::uint64_t commit_sum_us = 0;
  replica_load load = {};
  std::uint64_t lag = 0; ///< See `longest_lag`.
  friend bool operator==(const replica_figures&, const replica_figures&) = default;
};

/// Returns how many entries the leader's slowest follower lacks. One of which nothing is known does not count.
[[nodiscard]] inline std::uint64_t longest_lag(const peer_state& leader) {
  std::uint64_t lag = 0;
  for (const auto& each : leader.followers)
    if ((each.connected || each.match > log_index{}) && each.match < leader.last)
      lag = std::max<std::uint64_t>(lag, leader.last - each.match);
  return lag;
}

using shard_sizes = std::map<shard_id, state_size>;

struct cancelled_move {
  shard_id shard = 0;
  shard_move move;
  std::string why;
  std::uint64_t seconds_ago = 0;
};

/// Why shards that lack a copy do not get one. Both are empty if nothing is in the way.
struct obstacle {
  std::string why = {};
  std::string remedy = {};
};

/// The cluster as one node knows it. All of it may be outdated.
struct shard_view {
  struct leadership {
    peer_id leader; ///< `nobody` if none is known.
    term_number term;
    friend bool operator==(const leadership&, const leadership&) = default;
  };

  std::shared_ptr<const shard_map> map; ///< By this node's replica of group 0. Never null.
  std::vector<group_id> groups;         ///< By shard: where it was last reported to be served.
  std::map<group_id, leadership> leaders;
  /// The leaders that are not connected, but have a follower that is.
  std::map<group_id, leadership> remote_leaders;
  std::set<shard_id> unserved; ///< The shards that no connected leader serves.
  std::set<peer_id> connected; ///< The nodes whose reports arrive, and this one.
  /// Pairs of sender and receiver: the receiver is connected, and reports that the sender's own link to it is down.
  std::set<std::pair<peer_id, peer_id>> cut_links;
  std::set<peer_id> full;
  /// The groups that refuse writes because of disks, with those disks.
  std::map<group_id, std::map<peer_id, disk_fault>> full_disks;
  std::set<peer_id> behind; ///< The connected nodes with a replica that is missing, or has not caught up.
  std::map<std::pair<group_id, peer_id>, replica_health> health; ///< Of each member of each group in `map`.
  std::set<group_id> ahead;                ///< The groups whose time is ahead of their members' clocks.
  std::map<group_id, peer_state> replicas; ///< This node's, at most a second old.
  /// Of the replicas at connected nodes.
  std::map<std::pair<group_id, peer_id>, replica_figures> figures;
  shard_sizes sizes;                            ///< See `cluster_picture::sizes`.
  std::set<std::pair<group_id, peer_id>> ready; ///< The replicas that could serve at once as leader.
  std::optional<cancelled_move> last_cancelled; ///< The newest that a connected node has cancelled within an hour.
  zone_names zones;
  obstacle repair_obstacle;
  std::optional<duration> repair_after; ///< This node's. Nothing if no repair begins by itself.

  [[nodiscard]] peer_id leader_of(group_id group) const {
    const auto found = leaders.find(group);
    return found != leaders.end() ? found->second.leader : nobody;
  }
};

/// From a shard's state machine on any replica. The replica that leads passes it to the node `to`.
struct shard_notice {
  /// In place of a shard: the notice is the node's own, and always goes.
  static constexpr shard_id from_node = ~shard_id{};

  shard_id shard = 0;
  peer_id to;
  std::string bytes;
  /// Such notices may arrive as one, with their bytes in a row. Only they may go to `nobody`, which means all nodes.
  bool may_join = false;
};

/// An update from the coordinator to the node's program.
struct shard_news {
  std::shared_ptr<const shard_view> view; ///< Null unless it is new.
  std::vector<std::string> notices;
  /// Notices of these shards may be lost: the shard has a new leader or epoch, or a link has dropped some.
  std::set<shard_id> unsure;
  std::optional<evaluation_report> evaluation = {}; ///< Of a data group.

  [[nodiscard]] bool empty() const { return !view && notices.empty() && unsure.empty() && !evaluation; }
};

/// From a node's program. Without `change`, it reads the map with the configuration `number`.
struct ask_controller {
  std::optional<shard_change> change = {};
  std::optional<std::uint64_t> number = {};
};

/// An operator's order to hand over. It goes to all nodes, because a preferred leader must not ask for its group back.
struct transfer_order {
  group_id group; ///< `no_group`: all that `from` leads, group 0 too.
  peer_id from;   ///< Only this node hands over.
  peer_id to;     ///< `nobody`: any member that is ready.
};

/// A move sends nothing that would take its copy further than this beyond what each new node has reserved.
inline constexpr std::uint64_t most_unreserved_bytes = std::uint64_t{16} << 20;

/// The node's program reports its free memory. No shard moves to a group with a full member.
struct budget_changed {
  bool is_full = false;
  std::optional<std::uint64_t> budget = {}; ///< The bytes that the node can still take. Nothing: it has no limit.
  std::uint64_t evictable = 0;              ///< The bytes that it would evict for shards that arrive one by one.
  /// By the number of an open move to this node: the size of a shard for which no client's write can take the budget.
  std::map<std::uint64_t, std::uint64_t> reserved = {};
  friend bool operator==(const budget_changed&, const budget_changed&) = default;
};

} // namespace troupe::sharding
