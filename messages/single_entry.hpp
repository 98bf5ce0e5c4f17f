/// \file
/// Blocks of one entry, as Raft's own entries and questions are.
#pragma once

#include "troupe/entry.hpp"

namespace troupe {

[[nodiscard]] inline entry_block single_entry(entry_kind kind, std::string_view content = {}) {
  entry_block_builder block;
  block.add(kind, content);
  return block.take();
}

/// The block must not be empty.
[[nodiscard]] inline entry_view first_entry(const entry_block& block) {
  return *entry_iterator{block.payload.view(), {}};
}

} // namespace troupe
