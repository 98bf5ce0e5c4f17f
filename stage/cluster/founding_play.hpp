/// \file
/// How a cluster is founded while everything goes wrong: production's decisions and notes, between simulated disks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

/// What became of one founding.
struct founding_run {
  /// Which promise was broken; nothing if none was.
  std::optional<std::string> violation;
  // What happened on the way:
  unsigned crashes_between_steps = 0; ///< A node had noted something, and nobody had been told.
  unsigned torn_notes = 0;            ///< The power went while it noted.
  unsigned lost_disks = 0;
  unsigned doubled_ids = 0;
  unsigned differing_lists = 0;
  bool is_founded_at_once = false; ///< Nobody had to empty directories.
  bool was_told_to_empty = false;  ///< Some node said that all directories may be emptied.
};

/// Plays the first starts of a cluster of so many members: nodes crash between the steps of the founding, lose their
/// disks, come twice under one id, or with another list of members. Then all that is mended.
///
/// No two clusters that are founded may share a disk. Once all is mended the cluster must be founded, unless a disk was
/// lost, or nodes founded another cluster, after some had agreed; then each node must say what it waits for, and with
/// all directories emptied the cluster must be founded.
[[nodiscard]] founding_run play_founding(std::uint64_t seed, std::uint64_t members);

} // namespace troupe
