/// \file
/// What a leader and its replicators say to each other.
#pragma once

#include "troupe/raft_messages.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe {

/// Whether the quorum was complete before a follower's last answer came. A quick network and a quick disk may be two
/// different followers', so writes and reads are judged apart.
struct spare_for {
  bool writes = false;
  bool reads = false;
};

/// The next idle heartbeat is due at a multiple of its interval. So one wake-up serves all followers and the leader.
[[nodiscard]] inline instant next_idle_beat(instant last, duration interval) {
  return last - last.time_since_epoch() % interval + interval;
}

/// News from the leader. Carries the lease: beyond `lease_until` the replicator says nothing, not even a
/// heartbeat, until it is renewed.
struct leader_news {
  instant lease_until;
  log_index commit;
  log_index last;
  /// The newest read round; if it is news, it goes out without waiting for a heartbeat.
  std::uint64_t read_round = 0;
  /// Freshly appended entries, consecutive; may be empty.
  std::vector<entry_batch> appended;
  /// Of the follower that this copy is for.
  spare_for spare = {};
  /// Heartbeats are `timing::idle_heartbeat` apart until the next news.
  bool is_idle = false;
  /// Log time minus the monotonic clock, in microseconds.
  std::optional<std::int64_t> time_base = {};
  /// For the follower that this copy is for. The replicator adds the log time.
  leader_times times = {};
  /// The requests that first carry `read_round` ask for a read lease of this length.
  duration read_lease = {};
  /// The sum of the leader's pauses so far. It comes back in `follower_heard`.
  duration paused = {};
};

/// Entries a replicator asked for.
struct entries_fetched {
  /// The position before the first of them.
  log_position previous;
  std::vector<entry_batch> batches;
  /// The log has them no more: this stands for them.
  std::optional<snapshot_mark> snapshot = {};
};

/// A replicator wants entries from `from` on, about `max_bytes` of them.
struct fetch_entries {
  peer_id follower;
  term_number term;
  std::uint32_t incarnation = 0;
  log_index from;
  std::size_t max_bytes = 0;
};

/// What a follower's reply proved. Dropped by a peer that leads in another term.
struct follower_heard {
  peer_id follower;
  term_number term;
  std::uint32_t incarnation = 0;
  /// Durably equal to the leader's log up to here. Never goes back within an incarnation.
  log_index match;
  std::uint64_t read_round = 0;
  /// When the request was *sent* that this answers: check-quorum counts by it.
  instant sent_at;
  bool is_disk_full = false;
  /// Of the reply to the request of `sent_at`. Nothing if `sent_at` is no request's.
  std::optional<follower_times> times = {};
  std::optional<log_index> applied = {}; ///< See `append_reply::applied`.
  bool is_rolled_back = false;           ///< The follower has refused a request for lack of an acknowledged entry.
  duration paused = {};                  ///< `leader_news::paused`, as of `sent_at`.
};

/// A replicator's timers. Each is judged when it fires.
struct beat_due {};
struct batch_due {};
/// A replicator has waited for room in its host's budget, and has that room now.
struct budget_turn {};
/// A peer's timer. Only the newest epoch counts.
struct deadline_due {
  std::uint64_t epoch = 0;
};

} // namespace troupe
