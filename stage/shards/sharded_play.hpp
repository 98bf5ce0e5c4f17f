/// \file
/// One run of a sharded cluster: clients, moves and faults, all drawn from a seed.
#pragma once

#include "actors/shards/operations.hpp"
#include "stage/scenario/fault.hpp"

namespace troupe {

struct sharded_run {
  std::optional<std::string> violation; ///< The first broken promise.
  std::uint64_t answered = 0;
  std::uint64_t moves = 0;
  std::uint64_t cancelled_moves = 0;
  std::uint64_t ruined_disks = 0;
  std::uint64_t failed_syncs = 0;
  std::uint64_t full_replies = 0;    ///< Replies in data groups that reported a full disk.
  std::uint64_t damaged_replies = 0; ///< Those that reported a damaged log.
  std::map<fault_kind, std::uint64_t> faults;
  std::map<sharding::operation_kind, std::uint64_t> crashes_after; ///< By step of a move.
};

/// After the faults, every shard must arrive and serve, every log be repaired, and all leftovers be deleted.
[[nodiscard]] sharded_run play_sharded(std::uint64_t seed);

} // namespace troupe
