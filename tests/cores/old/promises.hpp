/// \file
/// Law 1: promises wait for the disk. What has been written, what of it is durable, and what waits to be said.
#pragma once

#include "messages/persistence.hpp"
#include "troupe/message_codec.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <vector>

namespace troupe::old {

/// Follows a peer's writes to its disk, in order. A write is named by its id, never by an index: a late answer for
/// truncated entries must not vouch for their successors.
class writes_in_flight {
public:
  /// Continues a log that was recovered: all of it is durable.
  writes_in_flight(hard_state vote, log_index last) : durable_vote_{vote}, durable_last_{last} {}

  /// Notes a write of `bytes` of entries that leaves the log ending at `last`; gives it its id.
  write_id issue(std::optional<hard_state> vote, std::optional<log_index> truncate_from, log_index last,
                 std::size_t bytes, instant now);

  /// Everything up to and including `up_to` is durable.
  void complete(write_id up_to, instant now);

  [[nodiscard]] write_id newest() const { return newest_; }
  [[nodiscard]] write_id completed() const { return completed_; }
  /// The write that holds the newest hard state; nothing may be said of its term before it is durable.
  [[nodiscard]] write_id newest_vote() const { return newest_vote_; }
  [[nodiscard]] bool is_vote_durable() const { return newest_vote_ <= completed_; }
  [[nodiscard]] const hard_state& durable_vote() const { return durable_vote_; }

  /// The last entry of the *present* log that is durable: what is about to be truncated no longer counts.
  [[nodiscard]] log_index durable_last() const;

  /// Since when the disk has owed an answer and given none; nothing if it is idle. One with much to do answers now and
  /// then, and is not silent.
  [[nodiscard]] std::optional<instant> silent_since() const {
    return waiting_.empty() ? std::nullopt : std::optional{std::max(waiting_.front().issued_at, answered_at_)};
  }

  /// For how many times as long as usual the disk may be silent: an entry of several `disk_write_bytes` is written in
  /// one go, and takes as long as so many writes.
  [[nodiscard]] int patience() const { return large_ > completed_ ? patience_ : 1; }

private:
  struct write {
    write_id id;
    std::optional<hard_state> vote;
    std::optional<log_index> truncate_from;
    log_index last;
    instant issued_at;
  };

  std::deque<write> waiting_;
  write_id newest_;
  write_id completed_;
  instant answered_at_{};
  write_id large_; ///< The newest that the disk may take longer for,
  int patience_ = 1; ///< and how much longer.
  write_id newest_vote_;
  hard_state durable_vote_;
  log_index durable_last_;
};

/// A message and the write it rests on.
struct withheld_message {
  write_id until;
  peer_message message;
};

/// What becomes of a reply that was withheld until its sender's term had moved on: a refusal in the present term. A
/// request is always answered, exactly once (law 3).
[[nodiscard]] peer_message refuse_instead(peer_message reply, term_number present);

} // namespace troupe::old
