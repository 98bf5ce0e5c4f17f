/// \file
/// What a follower does with AppendEntries. Pure decisions; `follower` carries them out.
#pragma once

#include "actors/peer/log.hpp"
#include "troupe/raft_messages.hpp"

#include <optional>
#include <vector>

namespace troupe {

/// Whether a correct leader could have sent the request. Entries must follow `previous` without gaps. Their terms must
/// neither fall nor exceed the leader's. Other requests are dropped before Raft sees them.
[[nodiscard]] bool is_well_formed(const append_entries& request);

/// Where a follower's log and a request part ways (paper §5.3).
struct append_plan {
  /// The log has an entry equal to the request's previous one (Log Matching holds up to there).
  bool consistent = false;
  /// If not consistent: the hint that lets the leader back up one whole term per round trip (paper §5.3).
  log_position conflict;

  /// If consistent: the follower deletes its entries from here on. Only a real conflict truncates: same index,
  /// different term (paper §5.3). So a reordered shorter request never cuts the log.
  std::optional<log_index> truncate_from;
  /// The entries the log does not have yet.
  std::vector<entry_batch> fresh;
  /// The last entry that this request proves equal to the leader's. The acknowledgement and the new commit index are
  /// bounded by this, not by the log's own last index (paper Figure 2).
  log_index proven;
};

/// Judges a well-formed request against a log.
[[nodiscard]] append_plan plan_append(const raft_log& mine, const append_entries& request);

} // namespace troupe
