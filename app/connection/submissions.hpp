/// \file
/// The one way from a node's clients to its stores, and back.
#pragma once

#include "actors/port/request_batcher.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "actors/shards/routing/routed.hpp"
#include "actors/shards/routing/wait_budget.hpp"
#include "app/protocol/slots.hpp"

#include <array>
#include <chrono>
#include <deque>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

using sharding::operation_tag;

/// The clients under which the node submits operations by itself.
enum own_client : std::uint64_t {
  own_unanswered = 0, ///< Nobody needs the outcome.
  own_users = std::numeric_limits<std::uint64_t>::max() - 7,
  own_probe,
  own_tick,
  own_oom_flag,
  own_departure,
  own_eviction,
  own_reports,
  own_follow_up, ///< See `held_replies`.
};

/// How an operation has ended. It is valid only during the call that passes it.
struct operation_outcome {
  operation_tag tag;
  store_id store = root_store;
  std::optional<refusal> refused = {};
  std::string_view answer = {};
  std::span<const answer_list::shared_part> shared = {}; ///< Large values that belong into `answer`.

  /// Returns what was submitted. Only for a query that was answered.
  [[nodiscard]] std::string_view query() const { return batch != nullptr ? batch->query_of(which) : content; }

  const request_batcher::delivery* batch = nullptr;
  std::uint32_t which = 0;
  std::string_view content = {};
  bool is_relayed = false; ///< See `submission_answered`.
};

/// Gathers the operations of all clients into batches, within `gather_limits`, and ends each operation once.
/// Group 0 takes a block of its log, which is encoded only here. The shards take a list, which their router splits.
/// Each of the two has the bounds to itself, so that a data group that is down cannot stop logins and subscriptions.
/// A `wait_budget` keeps it from stopping the other data groups.
class submissions {
public:
  /// No answers are expected of a shard that has been silent for so long. So it stops no reads of the others.
  static constexpr auto shards_timeout = std::chrono::milliseconds{100};

  /// A small batch waits for the answers to the one before it, until `batch_wait` after that one has left.
  explicit submissions(const gather_limits& limits, duration batch_wait = {})
      : limits_{limits}, batch_wait_{batch_wait}, root_{limits},
        unanswered_{limits.unanswered_bytes, std::vector<sharding::wait_budget::account_id>(shard_count)} {}

  /// Learns which shards fail together: those of one group. A moving shard depends on two, and stands alone.
  void follow(const sharding::shard_view& view);
  /// Sets the time by which shards count as silent.
  void set_time(instant now) { now_ = now; }
  /// Lowers `gather_limits::unanswered_bytes` for the shards that are silent.
  void limit_silent(std::size_t bytes) { unanswered_.limit_silent(bytes); }

  /// Returns whether a client may have operations for both stores under way. Otherwise the later ones have to wait.
  [[nodiscard]] static bool may_overlap(store_id a, store_id b) { return (a == root_store) == (b == root_store); }

  [[nodiscard]] bool has_room(store_id store, std::size_t bytes) const {
    return store == root_store ? root_.has_room(bytes)
                               : waiting_bytes_ + bytes <= limits_.waiting_bytes
            && unanswered_.has_room(store, bytes + operation_cost_bytes, now_);
  }

  /// Adds an operation of at most `bytes`, whose answer is expected to bring values of `answer_bytes`.
  /// `encode(std::string&)` appends its content. A shard's leader answers all but stale `reads`.
  void add(store_id store, operation way, operation_tag tag, std::size_t bytes, std::size_t answer_bytes,
           const read_policy& reads, const auto& encode) {
    encode(store == root_store ? root_.begin(way, bytes, answer_bytes, reads) : begin_listed(way, bytes, answer_bytes));
    store == root_store ? root_.end(tag.client, tag.sequence) : end_listed(store, way, tag, answer_bytes, reads);
  }
  void add(store_id store, operation way, operation_tag tag, std::string_view content, const read_policy& reads = {}) {
    add(store, way, tag, content.size(), 0, reads, [content](std::string& out) { out += content; });
  }

  /// Passes each batch that may go now to `submit`: a `request_batcher::submission` or a `sharding::shard_batch`.
  /// Returns when a batch that waits is due.
  std::optional<instant> take(instant now, const auto& submit) {
    now_ = now;
    std::optional<instant> due;
    const auto must_wait = [&](bool has_reason, instant until) {
      if (has_reason && now < until)
        due = std::min(due.value_or(until), until);
      return has_reason && now < until;
    };
    for (const auto way : {operation::command, operation::query}) {
      auto& listed = of(way);
      if (!must_wait(root_.has_few_behind_unanswered(way), listed.root_waits_until))
        if (auto next = root_.next(way)) {
          listed.root_waits_until = now + batch_wait_;
          submit(std::move(*next));
        }
      while (!listed.waiting.empty() && !must_wait(has_few_behind_unanswered(listed), listed.waits_until)
             && !must_wait(!has_room_for_answers(listed.waiting.front()), now + shards_timeout)) {
        listed.waits_until = now + batch_wait_;
        submit(take_first(listed));
      }
    }
    if (auto stale_reads = root_.next_stale())
      submit(std::move(*stale_reads));
    return due;
  }

  // Each of these passes its outcomes to `deliver(const operation_outcome&)`, which may add operations.
  void receive(const submission_accepted& m, const auto& /*deliver*/) { root_.accepted(m.number); }
  void receive(const submission_answered& m, const auto& deliver) {
    root_.answered(m, [&](const request_batcher::delivery& part) {
      operation_outcome next{.tag = {part.run.client, part.run.first_sequence}, .batch = &part, .which = part.first};
      next.is_relayed = m.is_relayed;
      for (; next.which < part.first + part.run.count; ++next.which, ++next.tag.sequence) {
        set_answer(next, part.answers, next.which);
        deliver(next);
      }
    });
  }
  void receive(const submission_refused& m, const auto& deliver) {
    root_.refused(m, [&](const operation_run& run) { refuse(run, m.why, deliver); });
  }
  void receive(const sharding::shard_outcomes& m, const auto& deliver) {
    for (std::size_t i = 0; i < m.items.size(); ++i) {
      const auto& each = m.items[i];
      release(each);
      operation_outcome next{.tag = each.tag,
                             .store = static_cast<store_id>(each.shard),
                             .refused = each.refused,
                             .content = each.content.view()};
      set_answer(next, m.answers, i);
      deliver(next);
    }
  }
  /// Group 0's peer has stopped: what it had is uncertain, and what waits is refused. Returns whether there was any.
  bool abandon(const auto& deliver) {
    const bool held_any = root_.holds_any();
    root_.abandon([&](const operation_run& run, bool was_submitted) {
      refuse(run, was_submitted ? refusal::uncertain : refusal::stopped, deliver);
    });
    return held_any;
  }

  /// Returns whether any operation waits or is under way.
  [[nodiscard]] bool holds_any() const { return unanswered_.bytes() > 0 || root_.holds_any(); }
  /// Returns what the operations that wait or are under way count towards `gather_limits::unanswered_bytes`.
  /// Those of silent shards are left out.
  [[nodiscard]] std::size_t unanswered_bytes() const {
    return unanswered_.bytes() - unanswered_.silent_bytes(now_) + root_.unanswered_bytes();
  }
  /// Returns the bytes of all operations for shards. The node keeps each until it has ended.
  [[nodiscard]] std::size_t bytes_for_shards() const { return unanswered_.bytes(); }
  /// Returns how many batches group 0's peer has and has not wholly answered.
  [[nodiscard]] std::size_t open_batches() const { return root_.open_batches(); }
  /// See `request_batcher::value_bytes`.
  [[nodiscard]] std::size_t value_bytes() const { return root_.value_bytes(); }
  void learn_value_bytes(std::size_t seen) { root_.learn_value_bytes(seen); }

private:
  struct list {
    sharding::shard_batch batch;
    std::size_t answer_bytes = 0;
  };
  /// The answers to a shard's submitted operations.
  struct expectation {
    std::size_t bytes = 0;
    instant silent_since;
  };
  /// The commands, or the queries.
  struct gathering {
    std::deque<list> waiting;     ///< The last one is open.
    std::uint32_t last_batch = 0; ///< The list that was submitted last,
    std::size_t unanswered = 0;   ///< and how many of its operations have not ended.
    instant waits_until;
    instant root_waits_until;
  };

  static void set_answer(operation_outcome& of, const answer_list& answers, std::size_t i) {
    of.answer = answers.at(i);
    if (!answers.shared.empty()) [[unlikely]]
      of.shared = answers.shared_of(i);
  }
  static void refuse(const operation_run& run, refusal why, const auto& deliver) {
    for (std::uint32_t i = 0; i < run.count; ++i)
      deliver(operation_outcome{.tag = {run.client, run.first_sequence + i}, .refused = why});
  }

  [[nodiscard]] gathering& of(operation way) { return gatherings_[way == operation::command ? 0 : 1]; }
  [[nodiscard]] std::string& begin_listed(operation way, std::size_t bytes, std::size_t answer_bytes);
  void end_listed(store_id shard, operation way, operation_tag tag, std::size_t answer_bytes, const read_policy& reads);
  [[nodiscard]] static bool has_few_behind_unanswered(const gathering& listed);
  [[nodiscard]] bool has_room_for_answers(const list& next) const;
  [[nodiscard]] sharding::shard_batch take_first(gathering& listed);
  void release(const sharding::shard_outcomes::item& ended);

  gather_limits limits_;
  duration batch_wait_;
  request_batcher root_;
  std::array<gathering, 2> gatherings_;
  // Of the shards' operations:
  std::uint32_t last_batch_ = 0;
  std::size_t began_at_ = 0; ///< Where the operation that is being encoded begins in its list.
  std::size_t waiting_bytes_ = 0;
  sharding::wait_budget unanswered_;
  std::array<expectation, shard_count> expected_{};
  std::size_t all_expected_bytes_ = 0;
  instant now_;
};

} // namespace troupe::resp
