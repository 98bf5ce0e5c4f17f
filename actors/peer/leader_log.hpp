/// \file
/// The end of a leader's log, where new entries get their term, index and time.
#pragma once

#include "actors/peer/held_blocks.hpp"
#include "actors/peer/raft_state.hpp"

#include <deque>
#include <utility>

namespace troupe {

/// Appends blocks in the order in which the leader has accepted them. A request is evaluated for one place in the log,
/// so it and all later blocks are held back until then (docs/decisions/0024-scripts.md).
class leader_log {
public:
  explicit leader_log(raft_state& peer) : peer_{peer} {}

  void append(entry_block block, bool has_requests = false);
  /// Returns whether the configuration has entered the log. Otherwise it is held.
  [[nodiscard]] bool append_configuration(const membership& next);
  /// Replaces the first held entries, and releases the blocks after them.
  /// Returns whether a configuration has entered the log.
  [[nodiscard]] bool append_evaluated(const raft_event::evaluated& event);
  /// Committed entries count against the bound no more.
  void forget_committed();

  /// Returns whether a new block fits the bound of uncommitted bytes. Held blocks count.
  [[nodiscard]] bool can_accept(const entry_block& block) const { return fits(held_.bytes(), block); }
  /// Returns whether a held block may enter the log now. Effects can be larger than the requests that were accepted.
  [[nodiscard]] bool has_room_for(const entry_block& block) const { return fits(0, block); }
  [[nodiscard]] const held_blocks& held() const { return held_; }
  /// Returns whether a change of members is among the held blocks. It counts only once it is in the log.
  [[nodiscard]] bool holds_configuration() const { return holds_configuration_; }
  /// Returns the index of the last entry that was accepted, in the log or held back.
  [[nodiscard]] log_index last_accepted() const { return peer_.log.last_index() + held_.count(); }
  /// Returns when the last entry entered the log.
  [[nodiscard]] instant appended_at() const { return appended_at_; }

private:
  [[nodiscard]] bool fits(std::size_t held_bytes, const entry_block& block) const;
  [[nodiscard]] std::int64_t present() const { return peer_.clock.stamp(peer_.log.last_time(), peer_.now); }
  void append_at(entry_block block, std::int64_t time);

  raft_state& peer_;
  std::deque<std::pair<log_index, std::size_t>> uncommitted_; ///< The last index and the bytes of each such batch.
  std::size_t uncommitted_bytes_ = 0;
  held_blocks held_;
  bool holds_configuration_ = false;
  instant appended_at_ = peer_.now;
};

} // namespace troupe
