/// \file
/// Decides whether a follower lags because of the reads that it answers itself.
#pragma once

#include "actors/peer/peer_context.hpp"

#include <algorithm>

namespace troupe {

/// A follower that lags sends its reads to the leader. But slow reads would make the leader lag, too, and depose it.
///
/// For example, the applier gets 40 reads of 250 ms at commit index 7. Entry 8 then waits 10 s, and so do later reads.
/// They stay at the follower. They go to the leader if entries take the time, or if the applier seems to hang.
class own_read_lag {
public:
  explicit own_read_lag(const peer_context& peer) : peer_{peer} {}

  /// The applier gets reads. It answers them before any entry that commits later.
  void note_reads() {
    reads_behind_ = peer_.state.commit;
    given_at_ = peer_.now;
  }
  /// The applier has finished some work of any kind.
  void note_progress() {
    step_takes_ = std::max(silent_for(), step_takes_ / 2);
    progressed_at_ = peer_.now;
  }
  /// The applier has finished entries, which took so long.
  void note_applied(duration took) {
    progressed_at_ = peer_.now;
    applying_ += took;
    if (const auto span = peer_.now - measured_from_; span >= peer_.state.options.times.heartbeat) {
      are_entries_slow_ = 2 * std::exchange(applying_, {}) > span;
      measured_from_ = peer_.now;
    }
  }

  /// Returns whether committed entries wait for reads. The applier has reported the entries up to `applied`.
  [[nodiscard]] bool is_present(log_index applied) const {
    const auto& state = peer_.state;
    const auto waited = state.backlog.waited(peer_.now);
    const bool is_applying = are_entries_slow_ || (peer_.finished && peer_.finished->get() > applied)
        || (state.snapshot && applied < state.snapshot->at.index);
    const bool hangs = silent_for() >= std::max(state.options.times.election_timeout_min, 4 * step_takes_)
        || std::min(waited, peer_.now - progressed_at_) >= state.options.client_deadline / 2;
    return reads_behind_ >= applied && waited >= state.options.times.heartbeat / 2 && !is_applying && !hangs;
  }

private:
  [[nodiscard]] duration silent_for() const { return peer_.now - std::max(given_at_, progressed_at_); }

  const peer_context& peer_;
  std::optional<log_index> reads_behind_;
  instant given_at_{};
  instant progressed_at_{};
  duration step_takes_{}; ///< How long the applier has lately worked between two reports, as on one slow read.
  instant measured_from_{};
  duration applying_{};
  bool are_entries_slow_ = false; ///< They took most of the last measured span.
};

} // namespace troupe
