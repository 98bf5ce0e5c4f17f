/// \file
/// The hash slots of Redis Cluster, and the server's shards.
#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

using slot_number = std::uint16_t;

inline constexpr slot_number slot_count = 16384;
inline constexpr slot_number slots_per_shard = 64;
inline constexpr std::uint16_t shard_count = slot_count / slots_per_shard;

/// A store is one shard, or group 0's state machine. An unsharded cluster has only that one.
using store_id = std::uint16_t;
inline constexpr store_id root_store = 0xffff;

/// Returns the CRC-16 of the key's hash tag, or else of the key, modulo `slot_count`.
[[nodiscard]] slot_number slot_of(std::string_view key);

[[nodiscard]] constexpr store_id shard_of(slot_number slot) {
  return slot / slots_per_shard;
}

} // namespace troupe
