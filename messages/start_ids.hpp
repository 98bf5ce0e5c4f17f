/// \file
/// Start ids, which tell an older copy of a disk from the disk itself.
#pragma once

#include "troupe/uuid.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe {

/// Identifies one start of a node: from one opening of its data directory to the next. It is random, so two copies of a
/// directory differ even after equally many starts. 0: not recorded.
using start_id_type = std::uint64_t;

/// A disk's latest start ids, the current one first; at most `start_ids_kept`.
using recent_start_ids = std::vector<start_id_type>;

/// How many start ids a disk keeps. They cannot expose an older copy that started more often than this without meeting
/// a peer. A real node that restarted as often while a peer was away must be accepted.
inline constexpr std::size_t start_ids_kept = 64;

/// The start id of a fresh uuid: its last eight bytes, and never 0.
[[nodiscard]] start_id_type start_id_of(const uuid& fresh);

/// Whether these start ids are valid in that boot. There must be at least one, and at most `boot` and `start_ids_kept`.
/// The current one must not be 0.
[[nodiscard]] bool are_sound(std::uint64_t boot, const recent_start_ids& start_ids);

/// Whether a node that reports `boot` and `start_ids` can have had the start id `met` in its boot `met_in`.
[[nodiscard]] bool may_have_started(std::uint64_t boot, const recent_start_ids& start_ids, std::uint64_t met_in,
                                    start_id_type met);

} // namespace troupe
