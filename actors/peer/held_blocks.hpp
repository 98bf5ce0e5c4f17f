/// \file
/// The blocks that a leader has accepted, and holds back until a request before or in them is evaluated.
#pragma once

#include "actors/peer/entry_memory.hpp"
#include "actors/support/fifo.hpp"
#include "messages/node_sessions.hpp"
#include "troupe/entry.hpp"

namespace troupe {

/// Each held entry becomes exactly one entry of the log. Only an intent record or a piece before it changes its index.
class held_blocks {
public:
  [[nodiscard]] bool empty() const { return blocks_.empty(); }
  [[nodiscard]] std::uint64_t count() const { return count_; }
  /// Returns the `memory_bytes` of all blocks.
  [[nodiscard]] std::size_t bytes() const { return bytes_ + blocks_.size() * operation_cost_bytes; }
  [[nodiscard]] const entry_block& front() const { return blocks_.front().block; }
  [[nodiscard]] bool has_requests_first() const { return blocks_.front().has_requests; }
  [[nodiscard]] bool is_first_resent() const { return blocks_.front().is_resent; }
  [[nodiscard]] instant first_held_at() const { return blocks_.front().since; }
  /// Returns for how many intent records the first block has waited.
  [[nodiscard]] std::uint64_t intents_awaited() const { return intents_ - blocks_.front().intents_before; }

  void note_mark() { ++intents_; }

  void push(entry_block block, bool has_requests, instant now) {
    count_ += block.count;
    bytes_ += block.payload.size();
    const bool was_sent_before = is_resent(block);
    blocks_.push_back({std::move(block), has_requests, was_sent_before, now, intents_});
  }

  /// Removes the first `count` entries of the first block.
  void drop(std::uint32_t count) {
    auto& block = blocks_.front().block;
    std::size_t bytes = 0;
    entry_iterator next{block.payload.view(), {}};
    for (auto left = count; left > 0; --left, ++next)
      bytes += entry_overhead_bytes + (*next).content.size();
    count_ -= count;
    bytes_ -= bytes;
    block = {block.count - count, block.payload.part(bytes, block.payload.size() - bytes)};
    if (block.count == 0)
      blocks_.pop_front();
  }

private:
  struct held {
    entry_block block;
    bool has_requests;
    bool is_resent; ///< Its header may have left already.
    instant since;
    std::uint64_t intents_before;
  };

  fifo<held> blocks_;
  std::uint64_t count_ = 0;
  std::size_t bytes_ = 0;
  std::uint64_t intents_ = 0;
};

} // namespace troupe
