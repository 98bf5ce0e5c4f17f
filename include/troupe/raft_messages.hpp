/// \file
/// What peers say to each other: the paper's RPCs as pairs of one-way messages.
///
/// A request carries a number (for votes, a round). Unless the receiver is stopped, it sends exactly one reply that
/// echoes the number. A reply may come seconds late, in any order, or never. Nobody waits for one. A reply proves only
/// what its request carried.
#pragma once

#include "troupe/entry.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe {

/// Each term has its own request numbers. A follower refuses an earlier term's request in its present term, and a
/// re-elected leader must not take that for the reply to a present request.
inline constexpr std::uint64_t request_numbers_per_term = std::uint64_t{1} << 40;

/// Sender, receiver and the sender's term. A peer sends a term only once it is durable, except a pre-vote's
/// hypothetical term.
struct envelope {
  group_id group;
  peer_id from;
  peer_id to;
  term_number term;
};

/// Asks for a vote (paper Figure 2), or, as a pre-vote, whether one would be given (thesis 9.6).
struct request_vote {
  /// For a pre-vote `about.term` is the term the candidate *would* run in; nobody adopts it.
  envelope about;
  /// Names the attempt. Re-sent with the same round until answered.
  std::uint64_t round = 0;
  bool pre_vote = false;
  /// Set when the leader itself asked the candidate to run: leader stickiness does not apply (thesis 4.2.3).
  bool transfer = false;
  log_position last_log;
};

/// Answers `request_vote`; `about.term` is the voter's own term, for pre-votes too.
struct vote_reply {
  envelope about;
  std::uint64_t round = 0;
  bool pre_vote = false;
  bool granted = false;
  /// The voter's wall clock, in microseconds since 1970; 0 if it has none.
  std::int64_t wall_time = 0;
};

/// A leader's answer to a follower that has lost entries which it may have acknowledged (`hard_state::lost`).
///
/// `until` is the leader's last index when it learned of the loss. It covers every acknowledgement that still matters.
/// This leader has all that earlier leaders committed, and it discards the acknowledgements that it got itself. The
/// follower is repaired once its log up to `until` is durable and committed. One entry of the leader's term would not
/// be enough: acknowledged entries may come after it.
struct repair {
  std::uint64_t lost = 0; ///< Identifies the loss; 0 if the leader knows of none.
  log_index until;
  friend bool operator==(const repair&, const repair&) = default;
};

/// A follower's clocks when it made a reply. Zero stands for none.
struct follower_times {
  std::uint64_t stamp = 0; ///< Its monotonic clock in nanoseconds, plus a number that it draws at each start.
  std::int64_t wall = 0;   ///< Microseconds since 1970.
  duration lease = {};     ///< From receiving the request, it grants no vote and does not stand for this long.
  friend bool operator==(const follower_times&, const follower_times&) = default;
};

/// What a leader knows of time when it sends a request. Zero stands for none.
struct leader_times {
  /// The request's commit index covers all that was committed before this `follower_times::stamp`.
  std::uint64_t confirmed = 0;
  std::int64_t log_time = 0;    ///< What an entry would be stamped with now.
  std::int64_t clock_error = 0; ///< Microseconds by which the follower's wall clock is ahead, if it is off.
  duration lease = {};          ///< The read lease that the leader asks for with the request's read round.
  friend bool operator==(const leader_times&, const leader_times&) = default;
};

/// Replicates entries, and is the heartbeat when there are none (paper Figure 2, §5.3).
struct append_entries {
  envelope about;
  /// Which replicator of this term asks: a replicator that was started anew has a higher one.
  std::uint32_t incarnation = 0;
  /// Numbers the requests of one incarnation, from `term * request_numbers_per_term + 1`.
  std::uint64_t number = 0;
  log_position previous;
  /// The leader's commit index.
  log_index commit;
  /// The newest read round the leader has begun; see read_index.hpp.
  std::uint64_t read_round = 0;
  troupe::repair repair;
  /// Consecutive, the first beginning at `previous.index + 1`.
  std::vector<entry_batch> batches;
  leader_times times = {};
};

/// Answers `append_entries`.
struct append_reply {
  envelope about;
  std::uint32_t incarnation = 0; ///< Echoed.
  std::uint64_t number = 0;      ///< Echoed.
  std::uint64_t read_round = 0;  ///< Echoed.
  bool success = false;
  /// On success: up to here the follower's log equals the leader's, durably, as far as this request proved.
  log_index match;
  /// On refusal: the follower's last index. If it has an entry at the request's previous index, also that entry's term
  /// and the term's first index. The leader then backs up by term (paper §5.3). Term 0: the log is too short.
  log_index last;
  log_position conflict;
  /// The follower's disk is too full for commands. After a refusal the leader retries only at the next heartbeat.
  bool is_full = false;
  /// If not 0, identifies a loss that the follower considers unrepaired. Its earlier acknowledgements no longer count.
  std::uint64_t lost = 0;
  follower_times times = {};
  /// The last entry that the follower has applied. Nothing if its release or its transport does not carry that.
  std::optional<log_index> applied = {};
};

/// A piece of a snapshot, for a follower that needs entries which the leader's log has no more (paper §7, Figure 13).
/// Several pieces may be in flight. The follower accepts them only in order.
struct install_snapshot {
  envelope about;
  std::uint32_t incarnation = 0; ///< As in `append_entries`,
  std::uint64_t number = 0;      ///< and numbered with those.
  std::uint64_t read_round = 0;
  /// Which snapshot: the last entry it stands for, that entry's log time, and the size of the whole content.
  log_position at;
  std::int64_t time = 0;
  std::uint64_t size_bytes = 0;
  /// Where in the content this piece belongs. A piece of no bytes asks how much is there already.
  std::uint64_t offset = 0;
  shared_bytes bytes;
};

/// Answers `install_snapshot` once the piece is stored. The last reply waits until the snapshot is verified, durable
/// and installed.
struct snapshot_reply {
  envelope about;
  std::uint32_t incarnation = 0; ///< Echoed, as are the next two.
  std::uint64_t number = 0;
  std::uint64_t read_round = 0;
  log_position at; ///< Echoed.
  /// Bytes of that snapshot the follower has, from the start on: where the next piece begins.
  std::uint64_t received_bytes = 0;
  /// The snapshot has replaced the log, or the follower has already committed that far.
  bool is_installed = false;
  /// As in `append_reply`: the logs are durably equal up to here. 0 unless installed.
  log_index match;
  std::uint64_t lost = 0; ///< As in `append_reply`.
};

/// Tells a follower to run for leader at once (thesis 3.10).
struct timeout_now {
  envelope about;
};

/// What a client's operations are to Raft.
enum class operation : std::uint8_t {
  command = 1, ///< Goes through the log.
  query = 2,   ///< Answered by the leader's state machine after a read-index round; never logged.
};

/// Why operations were not carried out, or are not known to have been.
enum class refusal : std::uint8_t {
  no_leader = 1, ///< Not accepted by anybody: certainly not carried out.
  busy = 2,      ///< A bound is reached: certainly not carried out.
  too_large = 3, ///< Over the size limit of a proposal: certainly not carried out.
  uncertain = 4, ///< Accepted or forwarded, with an unknown outcome: it may have been carried out, or may yet be.
  not_ready = 5, ///< A read whose deadline passed before it could be confirmed: certainly not answered.
  stopped = 6,   ///< The peer is stopping: certainly not carried out.
};

/// A follower passes a client's operations to the leader: one hop at most. The transport must deliver this message and
/// its replies at most once, as TCP does. A duplicate would be carried out twice. All other messages may be duplicated.
struct forward {
  envelope about;
  /// Names the forwarded batch; the answer echoes it. Unique per sending peer and boot.
  std::uint64_t number = 0;
  operation what = operation::command;
  entry_block block;
};

/// Answers to operations `offset` .. `offset + count - 1` of a forwarded batch; may come in several parts.
struct forward_reply {
  envelope about;
  std::uint64_t number = 0;
  std::uint32_t offset = 0;
  /// 0: answered; else a `refusal` for all operations from `offset` on.
  std::uint8_t refused = 0;
  /// One answer per operation, when answered.
  std::uint32_t count = 0;
  std::string answers;             ///< All answers, one behind the other.
  std::vector<std::uint32_t> ends; ///< Where each ends.
  /// The `refusal` that a full link sends in place of these answers; 0: it drops them. It is not encoded.
  std::uint8_t refused_if_full = 0;
};

} // namespace troupe
