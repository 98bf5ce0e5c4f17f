/// \file
/// A node's commands, or its queries, for one data group.
#pragma once

#include "actors/requests/overtime.hpp"
#include "actors/requests/retry_rule.hpp"
#include "actors/shards/routing/routed.hpp"
#include "troupe/peer_options.hpp"

#include <deque>

namespace troupe::sharding {

struct group_session_limits {
  std::size_t batch_bytes = 0; ///< A batch is closed at this size.
  std::size_t batch_answer_bytes = 0;
  duration timeout{};  ///< Commands without an answer are resent after this time. It doubles each time.
  duration overtime{}; ///< Clients' commands wait at least so long after the last one that has finished ahead of them.
};

/// Numbers operations, and sends them to one leader after the other until they end. They end in their order.
/// After any loss it goes back to the oldest one. The group's `reply_table` skips the commands that have run.
/// While it finds no leader, it tries one small batch at a time. Each try copies its operations.
/// A repeated query would run again, so silence alone does not count as its loss: see `leader_probe`.
///
/// No query sees an older state than an earlier one. One leader runs batches in their order: see `late_queries`.
/// Copies of a query have no order. So while any are open, batches go singly, and an answer discards all other batches.
class group_session {
public:
  using shared_parts = std::span<const answer_list::shared_part>;

  /// Receives the end of each operation.
  class listener {
  public:
    virtual ~listener() = default;
    /// The places of the `shared` parts count the verdict, which `answer` lacks.
    virtual void answered(routed_operation&& done, verdict what, std::string_view answer, shared_parts shared) = 0;
    virtual void refused(routed_operation&& done, refusal why) = 0;
  };

  /// `sender` has this node and its start.
  group_session(operation what, const command_number& sender, const group_session_limits& limits)
      : what_{what}, sender_{sender}, limits_{limits}, retry_{limits.timeout, 4 * limits.timeout} {}

  void add(routed_operation next);
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool empty() const { return open_.empty(); }

  /// Returns the next batch if one may go now. Its replies are to name `number`.
  [[nodiscard]] std::optional<entry_block> next_batch(std::uint64_t number, instant now);
  /// Returns whether a reply of this number is the group session's.
  [[nodiscard]] bool awaits(std::uint64_t number) const { return batches_.contains(number); }
  void receive(std::uint64_t number, std::uint32_t offset, const answer_list& answers, listener& to, instant now);
  /// `answered_at` is when any group last sent answers. Those may have filled the link, so a caller's query goes again.
  void receive(std::uint64_t number, std::uint32_t offset, refusal why, listener& to, instant now,
               instant answered_at = instant::min());

  /// Resends all open operations at once, because they may be lost.
  void go_back();
  /// The leader has answered a batch with a later `number`. Goes back if an earlier one is still under way.
  void note_overtaken(std::uint64_t number);
  /// Returns since when the group session has awaited an answer; `instant::max()` if it awaits none.
  [[nodiscard]] instant silent_since() const {
    return first_unsent_ != first_ ? retry_.silent_since() : instant::max();
  }
  /// Postpones deadlines and resends by the time for which the leader was busy.
  void postpone(duration by);
  void postpone_resend(duration by) { retry_.postpone(by); }
  /// Notes the progress of a replica of the group: this node's, or the leader's.
  void note_progress(const apply_progress& replica, instant now);
  /// Ends overdue operations. `may_lose` says that the leader is another node.
  void tick(listener& to, bool may_lose, instant now, refusal if_not_run = refusal::no_leader);
  /// Returns when `tick` or `next_batch` is due.
  [[nodiscard]] instant deadline(bool may_lose, instant now) const;

private:
  struct sent_batch {
    std::uint64_t first = 0;
    std::uint64_t end = 0;
    bool is_withdrawn = false; ///< `go_back` was called after this batch was sent.
    bool is_small = false;     ///< When it was sent, all open operations would have fitted into one batch.
    instant sent_at{};
  };

  [[nodiscard]] bool has_resend_timer() const { return what_ == operation::command && first_unsent_ != first_; }
  [[nodiscard]] bool is_resending() const { return first_ < resent_end_; }
  /// Returns whether the oldest open operation is a query of an embedding program.
  [[nodiscard]] bool has_callers_query() const {
    return what_ == operation::query && !open_.empty() && open_.front().from == origin::caller;
  }
  [[nodiscard]] instant first_deadline() const;
  [[nodiscard]] bool fits_one_batch() const;
  [[nodiscard]] bool may_send() const;
  void keep_only(std::uint64_t number);
  [[nodiscard]] routed_operation pop();
  void give_up_front(refusal if_not_run, listener& to);
  void forget_ended_batches();

  operation what_;
  command_number sender_;
  group_session_limits limits_;
  std::deque<routed_operation> open_; ///< Their deadlines are earlier by `postponed_`.
  duration postponed_{};
  overtime overtime_{limits_.overtime}; ///< Its times are likewise earlier.
  instant progressed_at_{};        ///< When a replica last finished a command ahead of the open ones. Likewise earlier.
  std::uint64_t first_ = 1;        ///< The number of the first open operation.
  std::uint64_t first_unsent_ = 1; ///< `go_back` resets it.
  std::uint64_t resent_end_ = 1;   ///< No withdrawn batch has an operation from this number on.
  std::size_t bytes_ = 0;
  std::size_t unsent_bytes_ = 0;
  std::size_t answer_bytes_ = 0; ///< What the submitters expect of all open operations.
  std::map<std::uint64_t, sent_batch> batches_;
  std::size_t usual_answer_bytes_ = 0; ///< Of the last operations. It rises at once, and falls by halves.
  bool lacks_leader_ = false;          ///< A batch has found no leader, and no answer has come since.
  retry_rule retry_;
};

} // namespace troupe::sharding
