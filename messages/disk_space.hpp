/// \file
/// A disk may have space for its log, but none for a snapshot or a new replica. It is reported as full then, too.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

namespace troupe {

/// Returns the pause before the next try of work that found no space. `last` is 0 after the first try.
/// Each try may fill the disk for a moment, so tries become rare.
[[nodiscard]] inline duration next_pause_for_space(duration last) {
  return std::clamp<duration>(2 * last, std::chrono::milliseconds{500}, std::chrono::seconds{8});
}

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
