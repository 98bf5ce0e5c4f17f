/// \file
/// Whether data groups serve, and why not. Status, metrics and refusals all rest on it.
#pragma once

#include "actors/shards/map/shard_view.hpp"
#include "app/health/diagnosis.hpp"

namespace troupe::resp {

/// Follows the words for a full disk, in the refusal of a read.
inline constexpr auto reads_need_the_log = ", and a read needs the log if it meets an expired key or follows a write";

/// Returns the group's leader, also if only a follower reports of it. Returns `nobody` if none is known.
[[nodiscard]] peer_id live_leader_of(const sharding::shard_view& view, group_id group);

/// Returns whether the group is new: it has no shards, has had no leader, and its members are connected and undamaged.
[[nodiscard]] bool is_starting(const sharding::shard_view& view, group_id group);

/// Returns the group that the shard's operations wait for. That is its move's target once the source has let it go.
[[nodiscard]] group_id awaited_group(const sharding::shard_view& view, shard_id shard);

/// Returns how many shards wait for a group without a leader, or have no group yet.
[[nodiscard]] std::size_t down_shards(const sharding::shard_view& view);

/// Returns the problem of a group that has no leader, or whose leader `root`'s node does not reach.
[[nodiscard]] std::optional<cluster_problem> leader_problem(const sharding::shard_view& view, const peer_state& root,
                                                            group_id group);

/// Returns what keeps the shard from serving at this node, as a clause; empty if nothing does. `view` may be null.
[[nodiscard]] std::string obstacle_of_shard(const sharding::shard_view* view, shard_id shard);

/// Returns why the shard's operations get no answer, as a clause. `view` may be null.
[[nodiscard]] std::string why_shard_is_silent(const sharding::shard_view* view, shard_id shard);

/// Returns why the shard's operations are refused as busy, as a clause. `view` may be null.
[[nodiscard]] std::string why_shard_is_busy(const sharding::shard_view* view, shard_id shard, bool is_write);

/// Returns the sum of the last reported sizes of the group's shards; nothing if one of them is unknown.
[[nodiscard]] std::optional<state_size> size_of_group(const sharding::shard_view& view, group_id group);

/// Returns what `node` has reported of its replica of the group; null if nothing.
[[nodiscard]] const sharding::replica_figures* figures_at(const sharding::shard_view& view, group_id group,
                                                          peer_id node);

} // namespace troupe::resp
