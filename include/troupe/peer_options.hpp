/// \file
/// How a peer is timed and bounded. Every bound is here, with its unit.
/// A duration above a year counts as a year. Such a heartbeat counts as a third of `election_timeout_min`.
#pragma once

#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

namespace troupe {

/// No read lease is longer. A node at feature level 2 waits this long after a start before it votes or stands.
inline constexpr duration longest_read_lease = std::chrono::milliseconds{200};

/// Timing of one peer (paper §5.6: broadcast time << election timeout << time between failures).
struct timing {
  /// How often a leader sends a heartbeat.
  duration heartbeat = std::chrono::milliseconds{100};
  /// Election timeouts are drawn uniformly from [min, max], anew each time.
  duration election_timeout_min = std::chrono::milliseconds{500};
  duration election_timeout_max = std::chrono::milliseconds{1000};
  /// The longest a leader delays a new commit index while no other message carries it to a follower.
  /// While commits are further apart than this, it delays none.
  /// A busy `group_host` delays each for up to a fifth of `heartbeat`, unless this is zero.
  duration commit_notice = std::chrono::milliseconds{10};
  /// A follower whose last answer the quorum did not need gets requests at most this often, in larger batches. When a
  /// needed follower stalls, clients wait up to this much longer, once. Zero: every follower gets everything at once.
  /// Capped at half of `heartbeat`.
  duration spare_interval = std::chrono::milliseconds{4};
  /// Takes the place of `heartbeat` while the group is idle, if it is longer. Idle means: no entry and no read for
  /// `election_timeout_max`, and all members answer and have the whole log. Less than half of `election_timeout_min`.
  duration idle_heartbeat = {};
  /// A leader answers reads without a round to its followers while these have promised not to vote, this long each time.
  /// Zero: never. At most `longest_read_lease`; 20 ms suit a local network. It takes effect at feature level 2.
  /// Reads then stay linearizable only while no member's clock runs a third faster than the leader's `lease_clock`.
  duration read_lease = {};
};

/// Bounds of one peer. What exceeds one is refused at once, with an error of its own.
///
/// `uncommitted_bytes`, `log_window_bytes` and `apply_backlog_bytes` bound memory. So each batch of entries counts
/// `operation_cost_bytes` more than its encoding. So does each `start`, and each entry in the applier's backlog.
struct bounds {
  /// Entries a leader has accepted and not yet committed.
  std::size_t uncommitted_bytes = std::size_t{64} << 20;
  /// One AppendEntries request.
  std::size_t request_bytes = std::size_t{1} << 20;
  std::size_t request_entries = 16384;
  /// Bytes that a leader has sent to one follower without a reply yet.
  std::size_t in_flight_bytes = std::size_t{8} << 20;
  std::size_t in_flight_entries = 65536;
  std::size_t in_flight_requests = 64;
  /// The largest snapshot piece sent to a follower, and at most 32 MiB. Pieces are smaller on slow links. They count
  /// as bytes and requests in flight.
  std::size_t snapshot_piece_bytes = std::size_t{1} << 20;
  /// The newest part of the log that a peer keeps in memory; older entries are read back from disk.
  std::size_t log_window_bytes = std::size_t{64} << 20;
  /// Committed entries handed to the applier and not yet applied.
  std::size_t apply_backlog_bytes = std::size_t{16} << 20;
  /// One proposal: what is larger is refused before it reaches the log. Stays below the frame limit of a link.
  std::size_t proposal_bytes = std::size_t{16} << 20;
  /// Reads accepted and not yet answered.
  std::size_t waiting_reads = 65536;
  /// The same in bytes. Both limits hold for the reads that wait for a quorum. They hold again, with up to a quarter
  /// more, for those that the state machine has not reached, even if their deadline has passed.
  std::size_t waiting_read_bytes = std::size_t{64} << 20;
  /// Bytes of proposals and reads that a follower has forwarded without a reply yet.
  /// Beyond it, the operations of a `node` wait, and others are refused.
  std::size_t forwarded_bytes = std::size_t{16} << 20;
};

/// The most memory that an operation takes besides its encoding.
inline constexpr std::size_t operation_cost_bytes = 128;

/// Bounds of what gathers between clients and their peer, in a gateway or a port.
struct gather_limits {
  /// The size at which a request batch is closed. A single larger operation is a batch by itself.
  std::size_t lot_bytes = std::size_t{4} << 20;
  /// Encoded operations that wait to be submitted, of all clients together; what exceeds it is refused as `busy`.
  std::size_t waiting_bytes = std::size_t{64} << 20;
  /// Operations of all clients that are not answered yet, waiting ones included, each counted with
  /// `operation_cost_bytes` more than its encoding; what exceeds it is refused as `busy`.
  std::size_t unanswered_bytes = std::size_t{256} << 20;
  /// The expected size of its answers at which a request batch is closed.
  std::size_t lot_answer_bytes = std::size_t{16} << 20;
  /// The expected size of the answers to all submitted batches. Beyond it, the next batch that asks for values waits.
  std::size_t answer_bytes = std::size_t{64} << 20;
};

/// Stands for an unset `snapshot_policy::trailing_entries`.
inline constexpr std::uint64_t default_trailing_entries = 10'000;
/// Stands for an unset `snapshot_policy::kept`.
inline constexpr std::size_t default_snapshots_kept = 2;
/// Stands for an unset `peer_options::state_hash_entries`.
inline constexpr std::uint64_t default_state_hash_entries = 10'000;

/// When a peer takes a snapshot by itself, and what of the log it keeps then. A peer with a bare service takes none by
/// itself: the service says when.
///
/// A snapshot is also due when applying has taken half a second beyond 25 us an entry and 0.1 us a byte.
/// That time grows with the last snapshot's size and `ratio_percent`, and if both limits of the log are raised.
///
/// A server or a data group also takes two in a row when `state_machine::measure_state` has fallen by half, and by
/// 8 MiB. All older snapshots and entries go then, whatever `kept` and `trailing_entries` say.
struct snapshot_policy {
  /// Due when the log after the newest snapshot has this many bytes or that many entries,
  std::size_t log_bytes = std::size_t{64} << 20;
  std::uint64_t log_entries = 1'000'000;
  /// and at least this part of the newest snapshot's size, in percent: large states are written less often,
  std::size_t ratio_percent = 50;
  /// but in any case when it has this many.
  std::size_t most_log_bytes = std::size_t{4} << 30;
  /// Entries kept although a snapshot covers them, so that a slightly slow follower needs no snapshot.
  /// None are kept if the entries between the last two snapshots have `log_bytes` or more, also for a service.
  /// Unset: 10,000, or 0 for a service whose policy is untouched.
  std::optional<std::uint64_t> trailing_entries = {};
  /// Snapshots kept: the log is dropped only up to the oldest of them, and only when that one has been read back clean.
  /// Unset: 2, or 1 for a service whose policy is untouched.
  std::optional<std::size_t> kept = {};

  friend bool operator==(const snapshot_policy&, const snapshot_policy&) = default;
};

/// How a peer behaves.
struct peer_options {
  timing times;
  bounds limits;
  /// Open each term with a no-op entry (paper §8). Without it the first command has index 1, as the course's tests
  /// expect, and reads wait until a command of the leader's own term commits.
  bool term_start_no_op = true;
  snapshot_policy snapshots;
  /// Replicas compare state checksums once per this many entries (`state_machine::state_hash`); 0: never.
  /// Unset: 10,000, and a due checksum waits until checksums take only a fiftieth of the time.
  /// It is then made even if no further command comes.
  std::optional<std::uint64_t> state_hash_entries = {};
  /// After this time an unconfirmed read, or a forwarded request without an answer, ends with an error.
  /// At a `node`, so does an operation that waits for the state machine, one minimum election timeout later.
  /// A command gets more time for as long as an earlier one finishes within each such span.
  /// So does a read of a `node`, while the leader's answers to earlier reads arrive.
  /// Work that finishes nothing for this long counts as a hang: 60 s at most, and ten election timeouts at least.
  duration client_deadline = std::chrono::seconds{5};
  /// Seeds every random choice of the peer (election timeouts, vote rounds).
  std::uint64_t seed = 1;
  /// Returns this machine's time in microseconds since 1970. With it, log time (`command::leader_time`) follows the
  /// clocks of a majority, while these agree within 500 ms. If log time is behind, it jumps forward. If it is ahead, it
  /// runs 1 % slower until they meet; see also `state_machine::time_offset`. It never goes back, whoever leads.
  /// A `node` takes the system's clock by default. Without it, a peer's log time begins at 0, and advances only while
  /// there is a leader. Give it to all peers of a group or to none. The peer's actor calls it, so it must be quick.
  std::function<std::int64_t()> wall_clock = {};
  /// The time that `state_machine::evaluate` may take for one request. Later commands wait meanwhile.
  duration evaluation_limit = std::chrono::seconds{1};
  /// Unacknowledged effects (agenda.hpp). From this size on, the leader refuses commands as `busy`, and timers wait.
  /// Commands that it has accepted before still emit theirs.
  std::size_t effect_bytes = std::size_t{16} << 20;
  /// Returns the time by which a leader counts its `timing::read_lease`. It must run on while the machine is suspended.
  /// Without it, that is `CLOCK_BOOTTIME`. The peer's actor calls it, so it must be quick.
  std::function<instant()> lease_clock = {};
  /// The state machine uses `evaluation_limits::watch`, and obeys `is_overdue`. So `evaluation_limit` may exceed
  /// `client_deadline`: the leader reports a long evaluation, and the deadlines of all nodes pause meanwhile.
  bool has_long_evaluations = false;
  /// A longer result goes through the log in pieces of this size, if it may: see `evaluation::may_split`.
  std::size_t evaluation_piece_bytes = std::size_t{1} << 20;
};

} // namespace troupe
