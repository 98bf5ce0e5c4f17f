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

namespace troupe {

/// Follows a log's reader, and knows for each group up to which index its entries may be damaged.
class skipped_damage {
public:
  /// Notes an entries record with a good header and a bad payload.
  void note_bad_entries(const record_header& header);
  /// Notes that records of unknown content were skipped. They may belong to any group.
  void note_gap();
  void note_good(const record_header& header);

  /// Lets each group's log begin after its damage, at a sound snapshot. The caller writes these starts.
  /// Returns false if a group lacks such a snapshot; `log` is useless then.
  [[nodiscard]] bool cover(file_system& files, const std::string& directory, const disk_identity& owner,
                           recovered_log& log) const;

private:
  /// After a gap, nothing is known of the groups that are missing here.
  std::map<group_id, log_index> damaged_up_to_;
  bool has_gap_ = false;
};

} // namespace troupe
