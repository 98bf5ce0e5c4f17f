/// \file
/// Whether a group may be given up, what that costs, and which replica survives it.
#pragma once

#include "actors/shards/map/repair_entries.hpp"
#include "actors/shards/routing/status_exchange.hpp"
#include "messages/features.hpp"
#include "messages/membership.hpp"

#include <chrono>
#include <expected>
#include <functional>

namespace troupe::sharding {

/// A member counts as lost after this silence. Until then it may just be restarting.
inline constexpr std::chrono::seconds least_silence{10};
/// The same for a survivor. It needs longer, because the command that follows a repair would also give it up.
inline constexpr std::chrono::seconds least_silence_of_survivor{60};

/// What the asked node knows.
struct repair_facts {
  const shard_map& map;
  const membership& roster;
  feature_level level = feature::unsafe_recovery;
  /// Returns a node's last report; null unless the node is connected.
  std::function<const node_report*(peer_id)> report_of;
  /// Returns whether a member has not been connected for so long.
  std::function<bool(peer_id, duration)> is_silent_for;
};

/// Returns whether the disk was a member of the cluster, and is none any more.
[[nodiscard]] bool is_gone(const membership& roster, const group_member& member);

/// Returns the survivor of a given-up group; `nobody` if it has none, or that has left the cluster.
[[nodiscard]] peer_id present_survivor(const data_group& group, const membership& roster);
/// Returns whether the group is given up, and another repair of it would change nothing.
[[nodiscard]] bool is_repair_under_way(group_id group, const repair_facts& facts);

/// Returns the command that repairs `group`, or why there is none. Without `accepts_loss` it returns what may be lost.
/// The command also gives up the other groups that the lost nodes leave without a majority.
[[nodiscard]] std::expected<give_up_command, std::string> plan_repair(group_id group, bool accepts_loss,
                                                                      const repair_facts& facts);

} // namespace troupe::sharding
