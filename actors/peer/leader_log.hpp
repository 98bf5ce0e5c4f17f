/// \file
/// The end of a leader's log, where new entries get their term, index and time.
#pragma once

#include "actors/peer/held_blocks.hpp"
#include "actors/peer/raft_state.hpp"
#include "actors/support/fifo.hpp"

#include <utility>

namespace troupe {

/// Appends blocks, which are runs of entries, in the order in which the leader has accepted them.
/// A *request* here is a script. The leader evaluates it for one place in the log, and logs only its effects.
/// So it and all later blocks are held back until then (docs/decisions/0024-scripts.md).
class leader_log {
public:
  explicit leader_log(raft_state& peer) : peer_{peer} {}

  void append(entry_block block, bool has_requests = false);
  /// Accepts one command. It shares a block with its neighbours, until `append_gathered` or `append` is called.
  void gather(std::string_view command);
  void append_gathered();
  /// Returns whether the configuration has entered the log. Otherwise it is held.
  [[nodiscard]] bool append_configuration(const membership& next);
  /// Replaces the first held entries, and releases the blocks after them.
  /// Returns whether a configuration has entered the log.
  [[nodiscard]] bool append_evaluated(const raft_event::evaluated& event);
  /// Committed entries count against the bound no more.
  void forget_committed();

  /// Returns whether a new block fits the bound of uncommitted bytes. Held blocks count.
  [[nodiscard]] bool can_accept(std::size_t memory_bytes) const { return fits(held_.bytes(), memory_bytes); }
  /// Returns whether a held block may enter the log now. Effects can be larger than the requests that were accepted.
  [[nodiscard]] bool has_room_for(const entry_block& block) const { return fits(0, memory_bytes(block)); }
  /// Returns the memory of all that is accepted, and not committed yet.
  [[nodiscard]] std::size_t open_bytes() const { return uncommitted_bytes_ + held_.bytes(); }
  [[nodiscard]] bool has_gathered() const { return gathered_.count() > 0; }
  [[nodiscard]] const held_blocks& held() const { return held_; }
  /// Returns whether a change of members is among the held blocks. It counts only once it is in the log.
  [[nodiscard]] bool holds_configuration() const { return holds_configuration_; }
  /// Returns the index of the last entry that was accepted, in the log, gathered or held back.
  [[nodiscard]] log_index last_accepted() const { return peer_.log.last_index() + gathered_.count() + held_.count(); }
  /// Returns when the last entry entered the log.
  [[nodiscard]] instant appended_at() const { return appended_at_; }
  /// Returns when held entries last entered the log.
  [[nodiscard]] instant released_at() const { return released_at_; }

private:
  [[nodiscard]] bool fits(std::size_t held_bytes, std::size_t new_bytes) const;
  [[nodiscard]] std::int64_t present() const { return peer_.clock.stamp(peer_.log.last_time(), peer_.now); }
  void append_at(entry_block block, std::int64_t time);
  void stamp(entry_block block, std::int64_t time);
  void count_uncommitted(log_index last, std::size_t bytes);

  raft_state& peer_;
  fifo<std::pair<log_index, std::size_t>> uncommitted_; ///< The last index and the bytes of each proposal.
  std::size_t uncommitted_bytes_ = 0;                   ///< The sum of those bytes.
  entry_block_builder gathered_;                        ///< Empty while blocks are held.
  held_blocks held_;
  bool holds_configuration_ = false;
  instant appended_at_ = peer_.now;
  instant released_at_ = peer_.now;
};

} // namespace troupe
