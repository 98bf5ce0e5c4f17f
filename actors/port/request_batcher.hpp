/// \file
/// Which operations travel together, and whose they are.
#pragma once

#include "actors/support/fifo.hpp"
#include "troupe/assert.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/peer_options.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

/// Operations of one client that stand next to each other in a batch.
struct operation_run {
  std::uint64_t client = 0;
  std::uint64_t first_sequence = 0; ///< The client's own number of the first of them.
  std::uint32_t count = 0;
};

/// Finds the operations of a submitted batch of queries again.
class submitted_queries {
public:
  submitted_queries() = default;
  explicit submitted_queries(shared_bytes payload) : payload_{std::move(payload)}, next_{payload_.view(), {}} {}

  /// Returns the content of the operation at `offset`, which must not fall from call to call.
  [[nodiscard]] std::string_view at(std::uint32_t offset) {
    for (; offset_ < offset; ++offset_)
      ++next_;
    return (*next_).content;
  }

  [[nodiscard]] bool empty() const { return payload_.size() == 0; }

private:
  shared_bytes payload_;
  entry_iterator next_;
  std::uint32_t offset_ = 0;
};

/// Gathers the operations of all clients of a gateway or port into batches, one gathering for commands and one for
/// queries, and finds the way back for the answers. At most one batch of each kind is submitted and not yet accepted;
/// what comes meanwhile gathers in the next. So under load a batch grows by itself, and without load nothing waits.
///
/// Operations are encoded straight into the block that becomes the log's payload.
class request_batcher {
public:
  /// A batch on its way to the peer.
  struct submission {
    std::uint64_t number = 0;
    operation what = operation::command;
    entry_block block;
    read_policy reads = {};
  };

  /// Part of an answer: `run` got `answers` from `first` on.
  struct delivery {
    operation_run run;
    const answer_list& answers;
    std::uint32_t first = 0;
    submitted_queries* queries = nullptr; ///< Of its batch,
    std::uint32_t offset = 0;             ///< where the first of `answers` stands.

    /// Returns the query that `answers.at(which)` answers.
    [[nodiscard]] std::string_view query_of(std::uint32_t which) const { return queries->at(offset + which); }
  };

  explicit request_batcher(const gather_limits& limits) : limits_{limits} {}

  /// Whether an operation of `bytes` may ever join what waits, and whether it may now.
  [[nodiscard]] bool could_hold(std::size_t bytes) const {
    return bytes <= limits_.waiting_bytes && bytes + operation_cost_bytes <= limits_.unanswered_bytes;
  }
  [[nodiscard]] bool has_room(std::size_t bytes) const {
    return waiting_bytes_ + bytes <= limits_.waiting_bytes
        && unanswered_bytes_ + bytes + operation_cost_bytes <= limits_.unanswered_bytes;
  }

  /// Begins an operation of at most `bytes`, whose answer is expected to bring values of `answer_bytes`: its content is
  /// to be appended to the string returned. Then `end`.
  [[nodiscard]] std::string& begin(operation what, std::size_t bytes, std::size_t answer_bytes = 0, const read_policy& reads = {});

  /// Ends it, as number `sequence` of `client`.
  void end(std::uint64_t client, std::uint64_t sequence);

  /// The next batch to submit, if one waits, none of its kind is unaccepted, and its answers have room.
  [[nodiscard]] std::optional<submission> next(operation what) { return next(of(what), what); }
  /// Stale reads gather apart: they must not wait behind reads that wait for a leader.
  [[nodiscard]] std::optional<submission> next_stale() { return next(kinds_.back(), operation::query); }

  /// Returns whether a batch's messages and sync cost more than its operations.
  [[nodiscard]] static bool is_small(std::size_t operations, std::size_t bytes) {
    return operations < 512 && bytes < std::size_t{128} << 10;
  }
  [[nodiscard]] std::size_t unanswered_bytes() const { return unanswered_bytes_; }
  /// Whether only a few operations of this kind wait, while the batch before them is unanswered.
  [[nodiscard]] bool has_few_behind_unanswered(operation what) const;

  void accepted(std::uint64_t number);

  /// Hands `answered`'s answers to `deliver(const delivery&)`, run by run. Answers to a batch that is not known (any
  /// more) are dropped.
  template <class F>
  void answered(const submission_answered& answered, F&& deliver) {
    accepted(answered.number);
    take(answered.number, answered.offset, static_cast<std::uint32_t>(answered.answers->count()),
         [&](const operation_run& run, std::uint32_t first, submitted_queries& queries) {
           deliver(delivery{run, *answered.answers, first, &queries, answered.offset});
         });
  }

  /// Hands every operation of the batch that is not answered yet to `deliver(const operation_run&)`: a refusal ends all
  /// of them.
  template <class F>
  void refused(const submission_refused& refused, F&& deliver) {
    accepted(refused.number);
    take(refused.number, std::nullopt, everything, [&](const operation_run& run, auto&&...) { deliver(run); });
  }

  /// An applier refuses a batch of queries as `uncertain` where one has thrown. This returns that one, and gathers
  /// those behind it again. For any other refusal it does nothing.
  [[nodiscard]] std::optional<operation_run> take_thrown_query(const submission_refused& refused);

  /// The peer is gone: hands over every operation, `deliver(const operation_run&, bool submitted)`, and forgets all.
  template <class F>
  void abandon(F&& deliver) {
    auto submitted = std::move(submitted_);
    auto kinds = std::move(kinds_);
    submitted_.clear();
    kinds_ = {};
    waiting_bytes_ = 0;
    unanswered_bytes_ = 0;
    expected_bytes_ = 0;
    for (auto& [number, batch] : submitted)
      batch.take(everything, [&](const operation_run& run, auto&&...) { deliver(run, true); });
    for (auto& kind : kinds)
      for (auto& batch : kind.waiting)
        batch.take(everything, [&](const operation_run& run, auto&&...) { deliver(run, false); });
  }

  /// How large values were of late, node-wide: what a new client's are taken to be. Up at once, down by and by.
  [[nodiscard]] std::size_t value_bytes() const { return value_bytes_; }
  void learn_value_bytes(std::size_t seen) { value_bytes_ = learned(value_bytes_, seen); }

  /// An estimate after one more value of `seen` bytes.
  [[nodiscard]] static std::size_t learned(std::size_t estimate, std::size_t seen) {
    return seen >= estimate ? seen : estimate - (estimate - seen) / 4;
  }

  /// Batches that were submitted and are not wholly answered.
  [[nodiscard]] std::size_t open_batches() const { return submitted_.size(); }

  /// Returns whether that is an open batch of queries.
  [[nodiscard]] bool has_queries(std::uint64_t number) const {
    const auto found = submitted_.find(number);
    return found != submitted_.end() && !found->second.queries.empty();
  }

  /// Returns the number of the oldest open batch. There must be one.
  [[nodiscard]] std::uint64_t oldest_open() const { return submitted_.begin()->first; }

  /// Whether any operation waits or is under way.
  [[nodiscard]] bool holds_any() const {
    return !submitted_.empty() || std::any_of(kinds_.begin(), kinds_.end(), [](const kind& each) { return !each.waiting.empty(); });
  }

private:
  static constexpr std::uint32_t everything = 0xffffffff;
  static constexpr std::size_t most_reserved_bytes = std::size_t{512} << 10;

  struct request_batch {
    entry_block_builder block;
    read_policy reads;
    submitted_queries queries;
    std::vector<operation_run> runs;
    std::size_t cost_bytes = 0;   ///< What it takes until it is answered.
    std::size_t answer_bytes = 0; ///< What its answers are expected to bring.
    std::size_t at = 0;           ///< The run that the next answer belongs to.
    std::uint32_t within = 0;     ///< How many of that run are answered.
    std::uint32_t answered = 0;   ///< How many of the batch are.

    /// Walks up to `count` operations on from where it stands: `each(run, offset within this walk, queries)`.
    template <class F>
    void take(std::uint32_t count, F&& each) {
      std::uint32_t taken = 0;
      while (taken < count && at < runs.size()) {
        const auto& whole = runs[at];
        const auto step = std::min(count - taken, whole.count - within);
        const auto part = operation_run{whole.client, whole.first_sequence + within, step};
        within += step;
        if (within == whole.count) {
          ++at;
          within = 0;
        }
        answered += step;
        each(part, taken, queries);
        taken += step;
      }
    }
  };

  struct kind {
    fifo<request_batch> waiting; ///< The last one is gathering.
    std::optional<std::uint64_t> unaccepted;
    std::uint64_t last_submitted = 0;
    std::size_t expected_bytes = 0; ///< The next batch begins with room for as much as the last one held.
  };

  template <class F>
  void take(std::uint64_t number, std::optional<std::uint32_t> offset, std::uint32_t count, F&& each) {
    const auto found = submitted_.find(number);
    if (found == submitted_.end())
      return;
    TROUPE_ASSERT(!offset || *offset == found->second.answered, "the parts of a batch's answers come in order");
    // Taken out of the batcher during the walk, because the receiver of an answer may add operations.
    auto batch = std::move(found->second);
    submitted_.erase(found);
    batch.take(count, each);
    if (batch.at < batch.runs.size()) {
      submitted_.emplace(number, std::move(batch));
    } else {
      unanswered_bytes_ -= batch.cost_bytes;
      expected_bytes_ -= batch.answer_bytes;
    }
  }

  [[nodiscard]] std::optional<submission> next(kind& from, operation what);
  [[nodiscard]] kind& of(operation what) { return kinds_.at(what == operation::command ? 0 : 1); }
  [[nodiscard]] const kind& of(operation what) const { return kinds_.at(what == operation::command ? 0 : 1); }

  gather_limits limits_;
  std::array<kind, 3> kinds_;
  request_batch* gathering_ = nullptr; ///< Between `begin` and `end`.
  std::map<std::uint64_t, request_batch> submitted_;
  std::uint64_t last_number_ = 0;
  std::size_t waiting_bytes_ = 0;
  std::size_t unanswered_bytes_ = 0;
  std::size_t expected_bytes_ = 0; ///< Of the answers to submitted batches.
  std::size_t value_bytes_ = std::size_t{16} << 10;
  std::size_t size_before_ = 0; ///< Of the gathering block, before the operation being added.
};

} // namespace troupe
