#include "persistence/skipped_damage.hpp"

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

bool skipped_damage::may_be_bad_entries(const record_header& header) const {
  // Unlike entries, a copy does not show where its group's log ends. So it cannot limit what a gap has held.
  const bool hides_gap = header.type == record_type::copy && has_gap_ && !damaged_up_to_.contains(header.group);
  return holds_entries(header.type) && header.count > 0 && !hides_gap;
}

void skipped_damage::note_bad_entries(const record_header& header) {
  auto& up_to = damaged_up_to_[header.group];
  up_to = std::max(up_to, header.first + (header.count - 1));
}

void skipped_damage::note_bad_segment(const group_logs& groups, std::uint32_t segment) {
  for (const auto& [group, log] : groups)
    for (const auto& place : log.places())
      if (place.segment <= segment) // Its earlier entries would keep the segment in the log.
        damaged_up_to_[group] = place.last();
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

const std::vector<snapshot_mark>& skipped_damage::sound_snapshots(group_id group) {
  if (const auto path = directory_ + "/snapshots"; !snapshots_.contains(group) && files_.exists(path))
    snapshots_[group] = snapshot_store{files_, path, owner_}.find(group).whole;
  return snapshots_[group];
}

std::optional<std::map<group_id, log_start>> skipped_damage::find_starts(const group_logs& groups) {
  const auto is_known = [this](group_id group) { return damaged_up_to_.contains(group); };
  if (groups.empty()
      || (has_gap_ && needs_all_groups_
          && !std::ranges::all_of(vote_file{files_, directory_, owner_, false, listed_}.groups(), is_known)))
    return std::nullopt;
  std::map<group_id, log_start> starts;
  for (const auto& [group, damaged] : damaged_up_to_) {
    if (damaged <= groups.at(group).start().before.index)
      continue;
    auto entries = groups.at(group); // The reader may go on with the unmerged log.
    entries.merge_copies();
    const auto first = entries.places().empty() ? log_index{} : entries.places().front().first;
    for (const auto& each : sound_snapshots(group))
      if (each.at.index >= damaged && each.at.index.next() >= first && continues_snapshot(entries, each.at))
        starts.try_emplace(group, log_start{each.at, each.time, each.at.index});
    if (!starts.contains(group))
      return std::nullopt;
  }
  return starts;
}

bool skipped_damage::cover(group_logs& groups, std::uint32_t segment) {
  const auto starts = find_starts(groups);
  if (starts)
    for (const auto& [group, start] : *starts) {
      groups.at(group).merge_copies();
      groups.at(group).begin(start, false, segment);
    }
  return starts.has_value();
}

} // namespace troupe
