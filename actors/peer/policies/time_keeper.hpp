/// \file
/// What a leader does about clocks. See docs/decisions/0020-log-time.md.
#pragma once

#include "actors/peer/leader_log.hpp"

#include <optional>

namespace troupe {

/// What a leader knows of one follower's clocks.
struct follower_clock {
  std::uint64_t stamp = 0; ///< The stamp in its newest reply (`follower_times`).
  instant stamp_read_at{}; ///< When the leader read that stamp.
  std::int64_t error = 0;  ///< Of its wall clock: see `log_clock::error_of`.

  /// Returns the times for the next requests to this follower, without log time. See `leader::confirmed_at`.
  [[nodiscard]] leader_times times(std::optional<instant> confirmed_at) const;
};

/// Drives the `log_clock` for one term, and appends the entries that set the state machine's time back.
class time_keeper {
public:
  time_keeper(raft_state& peer, leader_log& log);

  /// Sets or corrects log time. Returns false while commands must wait for that.
  [[nodiscard]] bool keep(bool may_append);
  /// Takes the times of a follower's reply to the request of `sent_at`.
  void note_reply(peer_id from, const follower_times& times, instant sent_at, follower_clock& its);

private:
  void set_back(std::int64_t offset);

  raft_state& peer_;
  leader_log& log_;
  log_index before_term_ = peer_.log.last_index();
  instant began_at_ = peer_.now;
  log_index sets_back_at_;                        ///< The last entry of kind `time_offset`,
  std::optional<std::int64_t> offset_at_request_; ///< and the offset that this was to raise.
  unsigned offset_entries_ = 1;                   ///< How many such entries it appends at once.
};

} // namespace troupe
