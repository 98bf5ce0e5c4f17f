/// \file
/// Where a group's log restarts if damage has left no usable part.
///
/// After compaction a group's entries no longer begin at index 1, and the start record comes after them. Damage between
/// the two leaves entries without a start, or an old start followed by a gap. None of that can be kept. The group
/// continues as if a leader had just sent it its newest intact snapshot. Without a snapshot it continues as a new
/// group. On a shared log, damage before a group's copies leaves its later entries without a beginning, too.
///
/// This is safe because the loss is declared first. The group cannot vote until a leader has resent all that it may
/// have acknowledged. Its term and vote are not in the log, so they survive. A snapshot holds only committed entries.
#pragma once

#include "persistence/group_log.hpp"
#include "persistence/snapshot_store.hpp"
#include "troupe/types.hpp"

#include <optional>

namespace troupe {

/// Where it begins: behind the newest whole snapshot of a term that is `remembered`, else at index 1. Nothing if no
/// snapshot is there, not even a damaged one: then one was taken away, and can be put back. But if the log
/// `may_have_copies`, a group without a start may never have had a snapshot, and begins at index 1.
[[nodiscard]] std::optional<log_start> new_beginning(const group_log& left, const found_snapshots& found,
                                                     term_number remembered, bool may_have_copies);

/// Is what the log lacks at its beginning in no whole snapshot, because those that would have it are damaged?
[[nodiscard]] bool lacks_damaged_snapshot(const group_log& left, const found_snapshots& found);

} // namespace troupe
