/// \file
/// The controller's commands for unsafe recovery, which users call a repair. See docs/decisions/0040-repair.md.
#pragma once

#include "messages/shard_map.hpp"

namespace troupe::sharding {

/// Gives up groups that have lost their majority. It needs feature level 3.
struct give_up_command {
  std::uint64_t based_on = 0; ///< It is refused unless this is the newest configuration's number.
  std::map<group_id, group_repair> groups;
  /// The groups that have lost only logs, and no member. Each gets a successor with the same members at once.
  std::set<group_id> renewed = {};
};

/// How a move from a given-up group ends. Unless the shard is served, the move opens again with the same target.
/// Never renumbered.
enum class salvage_end : std::uint8_t {
  failed = 0,
  served = 1,    ///< The target serves the shard.
  searched = 2,  ///< The target has the best copy so far, if there is any. The next source follows.
  not_found = 3, ///< No source has a copy. The map notes that before the shard begins empty.
};

/// Both write what follows the controller's mark and code.
void put_give_up(std::string& out, const give_up_command& command);
void put_salvage_end(std::string& out, shard_id shard, std::uint64_t move, salvage_end how);

/// Returns why it refuses, or changes the map and returns nothing.
[[nodiscard]] std::string apply_give_up(number_reader& in, shard_map& map);
/// Does nothing if the move has ended already, or the command is malformed.
void apply_salvage_end(number_reader& in, shard_map& map);

/// Returns whether a repair has declared that disk lost.
[[nodiscard]] bool is_declared_lost(const shard_map& map, const group_member& member);
/// Returns a given-up group that may hold the shard without owning it; `no_group` if there is none.
[[nodiscard]] group_id next_source_of(const shard_map& map, shard_id shard);

} // namespace troupe::sharding
