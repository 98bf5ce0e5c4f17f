/// \file
/// Which Raft group holds which shard, and how that is changed. See shards.hpp.
#pragma once

#include "troupe/members.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe {

/// Identifies a shard. Shards count from 0.
using shard_id = std::uint32_t;

/// Stands for no data group. Group 0 holds the controller, and never a shard.
inline constexpr group_id no_group{};

/// A node with one of its disks. A replaced disk is another member.
struct group_member {
  peer_id id;
  std::uint64_t since = 0; ///< The version of the cluster's members that added the disk.
  // NOLINTNEXTLINE(modernize-use-nullptr): the compiler's own comparison with 0.
  friend auto operator<=>(const group_member&, const group_member&) = default;
};

/// Marks a group that has lost its majority, and was given up. It never serves again, and its shards move away.
struct group_repair {
  peer_id survivor;                    ///< The member whose copies of the shards are used, or `nobody`.
  std::vector<group_member> lost = {}; ///< The members that are removed from the cluster first.
  std::set<shard_id> may_hold = {};    ///< Shards that were on their way here from another such group.
  std::set<shard_id> emptied = {};     ///< Shards of which no copy was found. They begin empty.
  friend bool operator==(const group_repair&, const group_repair&) = default;
};

/// A Raft group that holds shards. Its members never change.
struct data_group {
  std::vector<group_member> members; ///< The first is the preferred leader.
  bool is_replaced = false;          ///< A rebalance has replaced it. It is deleted once it is empty.
  std::optional<group_repair> repair = {};
  friend bool operator==(const data_group&, const data_group&) = default;
};

struct shard_move {
  std::uint64_t number = 0; ///< Rises from move to move.
  group_id from;            ///< `no_group` for a shard's first move.
  group_id to;
  friend bool operator==(const shard_move&, const shard_move&) = default;
};

/// Where the shards are wanted. Each change makes the next configuration.
struct shard_configuration {
  std::uint64_t number = 0;
  std::set<group_id> joined;    ///< The groups that share the shards.
  std::vector<group_id> wanted; ///< By shard. `no_group` while no group is joined.
  friend bool operator==(const shard_configuration&, const shard_configuration&) = default;
};

/// The zone of each node that has one.
using zone_names = std::map<peer_id, std::string>;

/// What later placements must remember. It is empty below feature level 3.
struct placement_notes {
  zone_names zones = {};
  std::set<shard_id> pinned = {}; ///< Shards moved by hand. They stay unless they alone make a group too large.
  std::set<peer_id> absent = {};  ///< Nodes whose shards were re-replicated. They get shards again on return.
  friend bool operator==(const placement_notes&, const placement_notes&) = default;
};

/// A configuration, and where the shards are now.
struct shard_map {
  shard_configuration configuration;
  std::map<group_id, data_group> groups;
  std::vector<group_id> owners; ///< By shard. A shard has its old owner until its move has ended.
  std::map<shard_id, shard_move> moves;
  group_id last_group;         ///< The highest id that was ever issued. Ids are never reused.
  std::uint64_t last_move = 0; ///< The highest number of any move so far.
  std::uint32_t replicas = 0;  ///< The members of each group that a rebalance creates. 0 before the first.
  placement_notes notes = {};

  /// Returns how many shards are under way, or have yet to move.
  [[nodiscard]] std::size_t shards_to_move() const;
  /// Returns whether the group exists, and a repair has given it up.
  [[nodiscard]] bool is_given_up(group_id group) const;
  /// Returns whether the group owns a shard, or an open move or a repair needs it.
  [[nodiscard]] bool is_in_use(group_id group) const;
  friend bool operator==(const shard_map&, const shard_map&) = default;
};

struct shard_change {
  enum class kind : std::uint8_t {
    rebalance, ///< Gives each of `nodes` one group to lead, and evens out the groups' bytes. No nodes: all members.
    move,      ///< Assigns `shard` to the one of `groups`, which must be joined.
    create,    ///< Creates a group of `nodes`. Its id is the one of `groups`, or else the next.
    join,      ///< The `groups` get their share of the shards. As few shards as possible move.
    leave,     ///< The other joined groups take the shards of `groups`. With none left, shards stay where they are.
    remove,    ///< Deletes `groups`, which must be empty and not joined.
    drain,     ///< Other nodes take the replicas of `nodes`. No other shard moves. It needs feature level 3.
    /// Gives up the one of `groups`, which has lost its majority, and removes its missing members from the cluster.
    /// Its shards go on from the best copy that is left. It needs feature level 3. See docs/operate/disaster.md.
    /// Without `shard_options::places_groups`, your program must then assign them to other groups.
    repair,
  };

  kind what = kind::rebalance;
  std::vector<group_id> groups = {};
  std::vector<peer_id> nodes = {};
  shard_id shard = 0;
  bool is_dry_run = false; ///< Nothing changes. The result has the map as it would be.
  /// Without it, a `repair` is not done, and `shard_result::why` says which acknowledged commands may be lost.
  bool accepts_loss = false;
};

struct shard_result {
  /// `done`: the change is committed, and the shards begin to move.
  change_result::kind what = change_result::kind::not_done;
  std::string why = {};                  ///< For the operator, unless it is done.
  shard_map map = {};                    ///< Set if the change is done.
  std::vector<std::uint64_t> bytes = {}; ///< Of a dry run: each shard's last reported size.
};

} // namespace troupe
