/// \file
/// What entries count towards the bounds on memory.
#pragma once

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

} // namespace troupe
