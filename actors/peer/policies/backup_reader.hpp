/// \file
/// A service has no view of its state. So its backup reads the snapshot and the log, as a replicator does.
///
/// It first sends an `order_snapshot` that borrows the view, and gets the mark of the newest snapshot.
/// That snapshot and the log behind it stay until `view_returned`, unless a leader's snapshot replaces them.
#pragma once

#include "actors/peer/raft.hpp"

namespace troupe {

/// Stands for the follower in a backup's `fetch_piece` and `fetch_entries`. The last borrower gets their replies.
inline constexpr peer_id backup_reader = nobody;

/// Returns whether a request for entries or for a piece still has its reader: a replicator, or a backup.
[[nodiscard]] bool has_reader(const raft& core, const auto& request) {
  return request.follower == backup_reader || core.is_current(request);
}

} // namespace troupe
