/// \file
/// The writes that are under way to a peer's disk, and the messages that wait for them.
#pragma once

#include "actors/support/fifo.hpp"
#include "messages/persistence.hpp"
#include "troupe/message_codec.hpp"

namespace troupe {

/// What must be durable before a message may leave.
struct rests_on {
  bool vote = false;
  log_index log = {};

  [[nodiscard]] static rests_on nothing() { return {}; }
  [[nodiscard]] static rests_on term_and_vote() { return {true}; }
  [[nodiscard]] static rests_on log_up_to(log_index index) { return {true, index}; }
  [[nodiscard]] static rests_on all_writes() { return {true, log_index{~std::uint64_t{0}}}; }
};

/// A message waits until the write it rests on is durable (paper, Figure 2: persistent state).
///
/// Handlers only note changes and messages here. `raft::step` ends with `write` and then `release`.
/// A write is named by its id, never by an index. For example, write 1 holds entry 7. A new leader replaces that
/// entry, in write 2. When write 1 completes, "entry 7 is durable" would acknowledge the wrong entry.
class durability {
public:
  /// Continues a recovered log, all of which is durable.
  durability(hard_state vote, log_index last) : written_vote_{vote}, written_last_{last}, durable_last_{last} {}

  void append(entry_batch batch) { next_.append.push_back(std::move(batch)); }
  /// Truncates the log from that index on. Truncated entries that are still unwritten never reach the disk.
  void cut(log_index from);
  /// The log begins after a snapshot. With `void_from`, the entries from there on do not continue it.
  void start_at(const log_start& start, std::optional<log_index> void_from = {});
  void send(peer_message message, rests_on what = rests_on::term_and_vote()) {
    fresh_.push_back({std::move(message), what});
  }

  /// Makes one write of all changes. Many entries go in several parts, so that a busy disk reports now and then.
  void write(group_id group, const hard_state& vote, log_index last, instant now, std::vector<persist>& out);
  /// Lets those messages of this step leave whose writes are durable, and holds the others back.
  void release(std::vector<peer_message>& out);
  /// Notes that all writes through `up_to` are durable. A waiting reply of an earlier term becomes a refusal in `term`.
  void complete(write_id up_to, term_number term, instant now);
  /// The process has paused for so long, and its disk's thread with it.
  void postpone(duration by, instant now);

  /// Returns the bytes of the entries that the disk has got, and has not reported yet.
  [[nodiscard]] std::size_t pending_bytes() const { return pending_bytes_; }
  [[nodiscard]] const std::vector<entry_batch>& unwritten() const { return next_.append; }
  [[nodiscard]] bool has_more_than_entries(const hard_state& vote) const {
    return vote != written_vote_ || next_.truncate_from || next_.start;
  }
  [[nodiscard]] bool is_durable(const hard_state& vote) const {
    return vote == written_vote_ && newest_vote_ <= completed_;
  }
  /// Returns whether the log's start is durable. The store removes older snapshots only then.
  [[nodiscard]] bool is_start_durable() const { return !next_.start && newest_start_ <= completed_; }
  /// Returns the last durable entry of the present log. A truncation counts at once, written or not.
  [[nodiscard]] log_index durable_last() const;
  /// Returns how many messages wait for a write.
  [[nodiscard]] std::size_t held_messages() const { return held_.size(); }
  /// Returns whether so many replies wait that the oldest are dropped. A leader remembers no more requests than this.
  [[nodiscard]] bool is_congested() const { return held_.size() >= 4096; }
  /// Returns when the disk counts as stalled: after `timeout`, or later for a large entry. An idle disk never stalls.
  [[nodiscard]] instant stalls_at(duration timeout) const;
  /// Returns since when the disk owes a report; nothing while it is idle.
  [[nodiscard]] std::optional<instant> busy_since() const;

private:
  struct pending_write {
    write_id id;
    std::optional<log_index> void_from;
    log_index last;
    instant issued_at;
    std::size_t bytes;
  };
  struct waiting_message {
    peer_message message;
    rests_on what;
    write_id until = {};
  };

  log_write next_;
  std::optional<log_index> void_from_; ///< By `next_`.
  std::vector<waiting_message> fresh_; ///< The messages of this step.
  fifo<waiting_message> held_;
  fifo<pending_write> pending_;
  std::size_t pending_bytes_ = 0;
  hard_state written_vote_;
  log_index written_last_;
  log_index durable_last_;
  write_id newest_;
  write_id newest_vote_;
  write_id newest_start_;
  write_id completed_;
  instant reported_at_{};
};

} // namespace troupe
