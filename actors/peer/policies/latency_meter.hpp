/// \file
/// Measures how long a peer's syncs and commits take. No decision of Raft depends on it.
#pragma once

#include "actors/support/fifo.hpp"
#include "troupe/client_messages.hpp"

#include <array>

namespace troupe {

class latency_meter {
public:
  /// Records a finished sync that began at `since`.
  void note_sync(instant since, instant now);
  /// Follows each step of the peer. The entries that a leader appends in one step count as one batch.
  void note_log(bool is_leader, log_index last, log_index commit, instant now);
  /// Sets the histograms, `recent_sync` and `since_last_sync`.
  void describe(peer_state& state, instant now) const;

private:
  duration_histogram syncs_;
  duration_histogram commits_;
  std::array<duration, 5> recent_syncs_{}; ///< A ring.
  instant synced_at_{};
  log_index last_;
  fifo<std::pair<log_index, instant>> uncommitted_; ///< Each batch's last index, and when it was appended.
};

} // namespace troupe
