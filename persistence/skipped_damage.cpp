#include "persistence/skipped_damage.hpp"

#include "persistence/loss.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Returns whether the entries after `snapshot` are known to continue it. They need not: power may have failed after a
/// leader's snapshot had arrived, and before the conflicting log was dropped.
bool continues_snapshot(const group_log& log, const log_position& snapshot) {
  if (log.places().empty() || snapshot.index >= log.places().front().first)
    return log.has(snapshot);
  return log.has({snapshot.term, snapshot.index.next()}); // One leader has made both.
}

} // namespace

void skipped_damage::note_bad_entries(const record_header& header) {
  auto& up_to = damaged_up_to_[header.group];
  up_to = std::max(up_to, header.first + (header.count - 1));
}

void skipped_damage::note_gap() {
  has_gap_ = true;
  damaged_up_to_.clear();
}

void skipped_damage::note_good(const record_header& header) {
  if (header.type == record_type::start && header.voids)
    damaged_up_to_[header.group] = {};
  else if (header.type == record_type::entries && has_gap_)
    damaged_up_to_.try_emplace(header.group,
                               std::max(header.first.before(), log_index{1})); // Only a snapshot excuses a gap.
}

bool skipped_damage::cover(file_system& files, const std::string& directory, const disk_identity& owner,
                           recovered_log& log) const {
  const vote_file votes{files, directory, owner, false};
  const auto is_known = [this](group_id group) { return damaged_up_to_.contains(group); };
  if (unfinished_loss(votes, log.hint) != 0 || (has_gap_ && !std::ranges::all_of(votes.groups(), is_known)))
    return false;
  snapshot_store snapshots{files, directory + "/snapshots", owner};
  return std::ranges::all_of(damaged_up_to_, [&](const auto& damaged) {
    auto& entries = log.groups.at(damaged.first);
    const auto first = entries.places().empty() ? log_index{} : entries.places().front().first;
    if (damaged.second <= entries.start().before.index)
      return true;
    if (!files.exists(directory + "/snapshots"))
      return false;
    for (const auto& each : snapshots.find(damaged.first).whole)
      if (each.at.index >= damaged.second && each.at.index.next() >= first && continues_snapshot(entries, each.at)) {
        entries.begin({each.at, each.time, each.at.index}, false, log.salts.begin()->first);
        return true;
      }
    return false;
  });
}

} // namespace troupe
