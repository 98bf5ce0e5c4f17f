/// \file
/// Proves that damaged records of a log are not needed, because sound snapshots replace all that they can have held.
///
/// For example, a record is unreadable, and the next good one begins with entry 41. The lost record can only concern
/// entries up to 40. With a snapshot at index 60, the log begins after entry 60, and nothing is lost.
#pragma once

#include "persistence/record.hpp"
#include "persistence/recovery.hpp"

#include <map>
#include <string>
#include <unordered_map>

namespace troupe {

/// Follows a log's reader, and knows for each group up to which index its entries may be damaged.
class skipped_damage {
public:
  using group_logs = std::unordered_map<group_id, group_log>;

  skipped_damage(file_system& files, std::string directory, const disk_identity& owner, group_list listed)
      : files_{files}, directory_{std::move(directory)}, owner_{owner}, listed_{std::move(listed)} {}

  /// Returns whether `note_bad_entries` can account for a record with this header.
  [[nodiscard]] bool may_be_bad_entries(const record_header& header) const;
  /// Notes an entries record or a copy with a good header and a bad payload.
  void note_bad_entries(const record_header& header);
  /// Notes that a segment may lose the entries that were read from it.
  void note_bad_segment(const group_logs& groups, std::uint32_t segment);
  /// Notes that records of unknown content were skipped. They may belong to any group.
  void note_gap();
  /// Notes that the group's entries up to `last` are not there.
  void note_missing(group_id group, log_index last) { damaged_up_to_[group] = last; }
  void note_good(const record_header& header);
  /// Accepts a gap even if a group may have all its records in it. Then the votes, which list the groups, are not read.
  void ignore_lost_groups() { needs_all_groups_ = false; }

  /// Returns whether sound snapshots replace all damage in `log`, as far as that is read.
  [[nodiscard]] bool is_covered(const recovered_log& log) { return find_starts(log.groups).has_value(); }
  /// Lets each group's log begin at such a snapshot. The caller writes these starts. Returns `is_covered`.
  [[nodiscard]] bool cover(recovered_log& log) {
    return !log.salts.empty() && cover(log.groups, log.salts.begin()->first);
  }
  /// The starts count as records of `segment` until they are written.
  [[nodiscard]] bool cover(group_logs& groups, std::uint32_t segment);

private:
  [[nodiscard]] std::optional<std::map<group_id, log_start>> find_starts(const group_logs& groups);
  /// Reads a group's snapshots at its first call.
  [[nodiscard]] const std::vector<snapshot_mark>& sound_snapshots(group_id group);

  file_system& files_;
  std::string directory_;
  disk_identity owner_;
  group_list listed_;
  std::map<group_id, std::vector<snapshot_mark>> snapshots_;
  /// After a gap, nothing is known of the groups that are missing here.
  std::map<group_id, log_index> damaged_up_to_;
  bool has_gap_ = false;
  bool needs_all_groups_ = true;
};

} // namespace troupe
