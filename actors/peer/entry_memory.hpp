/// \file
/// What entries count towards the bounds on memory.
#pragma once

#include "messages/node_sessions.hpp"
#include "troupe/entry.hpp"
#include "troupe/peer_options.hpp"

#include <cstddef>

namespace troupe {

/// A batch has an allocation of its own, and a place in several queues. That outweighs a small command.
[[nodiscard]] inline std::size_t memory_bytes(const entry_batch& batch) {
  return batch.size_bytes() + operation_cost_bytes;
}

[[nodiscard]] inline std::size_t memory_bytes(const entry_block& block) {
  return block.payload.size() + operation_cost_bytes;
}

/// What a proposal counts, in bytes.
struct block_size {
  std::size_t proposed = 0; ///< Towards `bounds::proposal_bytes`.
  std::size_t memory = 0;   ///< Towards the bounds on memory.

  [[nodiscard]] static block_size of(const entry_block& block) { return {proposed_bytes(block), memory_bytes(block)}; }
  /// Returns the size of a block with only this command.
  [[nodiscard]] static block_size of(std::string_view command) {
    const auto bytes = entry_overhead_bytes + command.size();
    return {bytes, bytes + operation_cost_bytes};
  }
};

} // namespace troupe
