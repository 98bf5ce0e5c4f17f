/// \file
/// A node's replicas share its disk. Group 0 seldom writes, so its own state says little about that disk.
#pragma once

#include "messages/disk_space.hpp"
#include "troupe/client_messages.hpp"

#include <algorithm>

namespace troupe::sharding {

inline void add_counts(duration_histogram& sum, const duration_histogram& more) {
  std::ranges::transform(sum.counts, more.counts, sum.counts.begin(), std::plus{});
  sum.sum += more.sum;
}

/// Adds to `node` what `replica` knows of syncs, full disks, rollbacks and failed snapshots.
inline void add_disk_state(peer_state& node, const peer_state& replica) {
  if (replica.sync_times.count() > 0
      && (node.sync_times.count() == 0 || replica.since_last_sync < node.since_last_sync)) {
    node.recent_sync = replica.recent_sync;
    node.since_last_sync = replica.since_last_sync;
  }
  add_counts(node.sync_times, replica.sync_times);
  node.sync_pending_for = std::max(node.sync_pending_for, replica.sync_pending_for);
  node.is_disk_full = node.is_disk_full || replica.is_disk_full;
  node.full_disk_cause = graver(node.full_disk_cause, replica.full_disk_cause);
  if (node.missing_file.empty())
    node.missing_file = replica.missing_file;
  node.snapshot_lacks_memory = node.snapshot_lacks_memory || replica.snapshot_lacks_memory;
  node.has_too_many_effects = node.has_too_many_effects || replica.has_too_many_effects;
  node.lacks_room = node.lacks_room || replica.lacks_room;
  for (const auto id : replica.full_disks)
    add_full_disk(node.full_disks, id);
  for (const auto id : replica.rolled_back)
    if (std::ranges::count(node.rolled_back, id) == 0)
      node.rolled_back.push_back(id);
}

} // namespace troupe::sharding
