/// \file
/// What several disks, or copies of them, make together: which has the most, and whether that is all.
///
/// The best copy is the one whose last entry has the highest term, and in that the highest index; the term in the file
/// `votes` says nothing about data. It has all that any copy with a smaller last entry had committed (paper §5.4). A
/// write is acknowledged once a quorum has it. So if there are copies of so many members that every quorum has one of
/// them, the best one has everything that was acknowledged before the first of those was taken.
#pragma once

#include "app/cli/recover/disk_copy.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace troupe {

/// What was found. Copies are named by their places in the list that was judged.
struct judgement {
  using place = std::size_t;

  /// Of nodes that never took part in a cluster, and those that do not tell whose they are: they are left out below.
  std::vector<place> left_out;
  /// The others by cluster. If there are several, nothing more is said.
  std::vector<std::vector<place>> clusters;
  std::vector<peer_id> members; ///< None if no copy tells.
  std::vector<peer_id> missing; ///< Members of which there is no copy.
  /// Copies of one disk; each list has two or more.
  std::vector<std::vector<place>> of_one_disk;
  /// The node was started again after the copy was taken, as another copy shows.
  std::vector<place> outdated;
  /// Nodes were started both on a disk and on a copy of it: each side may have acknowledged what the other lacks, so
  /// nobody can know whether anything is all.
  bool has_two_histories = false;

  std::optional<place> best; ///< Nothing if no copy has an entry that can be had back.
  std::size_t needed = 0;    ///< Members of whom there must be sound copies, or some quorum has none of them.
  std::size_t sound = 0;     ///< Members of whom there are.
  /// The newest copies of as many members as are needed, if there are enough: the best one has everything that was
  /// acknowledged before the first of these was taken.
  std::vector<place> vouching;
  /// That was then or later, in microseconds since 1970; 0 if their logs do not tell.
  std::int64_t complete_until = 0;

  [[nodiscard]] bool is_complete() const { return best && !vouching.empty(); }
};

[[nodiscard]] judgement judge(const std::vector<disk_copy>& copies);

} // namespace troupe
