/// \file
/// A disk may have space for its log, but none for a snapshot or a new replica. It is reported as full then, too.
#pragma once

#include "troupe/disk_fault.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Returns the pause before the next try of work that found no space. `last` is 0 after the first try.
/// Each try may fill the disk for a moment, so tries become rare.
[[nodiscard]] inline duration next_pause_for_space(duration last) {
  return std::clamp<duration>(2 * last, std::chrono::milliseconds{500}, std::chrono::seconds{8});
}

/// Throws `out_of_space` if a copy of a state on disk must not write `more_bytes`. The state machine may share that
/// volume, and its node would end without space. A `free_bytes` of 0 is unknown, and passes.
///
/// A copy leaves an eighth of its size, from 16 MiB to 1 GiB. A smaller copy leaves as much as it takes.
void require_margin(std::uint64_t free_bytes, std::uint64_t written_bytes, std::uint64_t more_bytes);

/// Returns whether the process has reached a limit of the operating system. Free space would not help then.
[[nodiscard]] inline bool is_resource_limit(disk_fault fault) {
  return fault == disk_fault::no_descriptors || fault == disk_fault::file_too_large;
}

/// Returns the one of two faults that a node reports.
[[nodiscard]] inline disk_fault graver(disk_fault one, disk_fault other) {
  constexpr auto lasting = disk_fault::missing_files;
  return one == lasting || other == lasting ? lasting : std::max(one, other);
}

/// Returns the name of the enumerator, for log events and status fields.
[[nodiscard]] std::string_view name_of(disk_fault fault);

/// Returns what follows "the disk" in a sentence, such as "has no free inodes". An unknown fault gives "is full".
[[nodiscard]] std::string_view in_words(disk_fault fault);

/// Returns a clause such as "the disks of nodes 1 and 2 are full, and the disk of node 3 has no free inodes".
[[nodiscard]] std::string disks_in_words(const std::map<peer_id, disk_fault>& faults);

/// Adds a node to `peer_state::full_disks`.
inline void add_full_disk(std::vector<peer_id>& full_disks, peer_id id) {
  if (const auto at = std::ranges::lower_bound(full_disks, id); at == full_disks.end() || *at != id)
    full_disks.insert(at, id);
}

/// Returns whether the own disk of a `peer_state` lacks space for anything.
[[nodiscard]] bool lacks_disk_space(const auto& peer) {
  return peer.is_disk_full || std::ranges::binary_search(peer.full_disks, peer.id);
}

} // namespace troupe
