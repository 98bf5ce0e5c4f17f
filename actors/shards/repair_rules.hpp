/// \file
/// Whether a group may be given up, what that costs, and which replica survives it.
#pragma once

#include "actors/shards/repair_entries.hpp"
#include "actors/shards/status_exchange.hpp"
#include "messages/membership.hpp"

#include <functional>
#include <variant>

namespace troupe::sharding {

inline constexpr feature_level first_repair_level = 3;

/// What the asked node knows.
struct repair_facts {
  const shard_map& map;
  const membership& roster;
  feature_level level = first_repair_level;
  /// Returns a node's last report; null unless the node is connected.
  std::function<const node_report*(peer_id)> report_of;
};

/// Returns whether the disk was a member of the cluster, and is none any more.
[[nodiscard]] bool is_gone(const membership& roster, const group_member& member);

/// Returns the command that repairs `group`, or why there is none. Without `accepts_loss` it returns what may be lost.
/// The command also gives up the other groups that the lost nodes leave without a majority.
[[nodiscard]] std::variant<give_up_command, std::string> plan_repair(group_id group, bool accepts_loss,
                                                                     const repair_facts& facts);

} // namespace troupe::sharding
