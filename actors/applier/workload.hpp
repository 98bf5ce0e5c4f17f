/// \file
/// The core of an applier: what is to be applied and answered, cut into portions.
///
/// A portion is what the state machine answers at a time, about `answer_list::full_bytes` and at most `most_at_once`
/// commands: a thousand reads of large values must neither be built in memory all at once nor keep others from the
/// thread.
#pragma once

#include "actors/support/reused_vectors.hpp"
#include "messages/mutant.hpp"
#include "messages/program_version.hpp"
#include "messages/unfinished_query.hpp"
#include "troupe/assert.hpp"
#include "troupe/entry.hpp"
#include "troupe/state_machine.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

constexpr std::size_t most_at_once = 256;

/// Whether the applier has nothing to do at this entry. A kind of a later release is never skipped.
[[nodiscard]] constexpr bool is_skipped(const entry_view& entry) {
  return (entry.kind == entry_kind::no_op && entry.content.empty()) || entry.kind == entry_kind::configuration;
}

/// Answers for one who awaits them.
template <class Who>
struct answered_portion {
  const Who* who = nullptr; ///< Nobody of this node, if null.
  std::uint32_t offset = 0; ///< Of the first answer within the batch.
  answer_list answers;
  std::size_t commands = 0; ///< How many were applied or skipped.
};

/// Committed entries on their way through the state machine. `Who` has `first`, `count` and `offset`, as in
/// waiting_line.hpp; runs are in order and lie within the entries.
template <class Who>
class entries_workload {
  struct run_of_commands;

public:
  /// The memory of a workload that is done, for the next one.
  struct room {
    std::vector<command> commands;
    std::vector<run_of_commands> runs;
  };

  entries_workload(std::vector<entry_batch> batches, std::vector<Who> waiting, room spare = {})
      : batches_{std::move(batches)}, waiting_{std::move(waiting)}, commands_{std::move(spare.commands)},
        runs_{std::move(spare.runs)} {
    if (!batches_.empty())
      commands_.reserve(last().value() - batches_.front().first().value() + 1);
    std::size_t who = 0;
    for (const auto& batch : batches_) {
      bytes_ += batch.size_bytes();
      if (!commands_.empty() && commands_.back().term != batch.term())
        ends_run_ = true; // A session header ends with its term.
      for (const auto entry : batch) {
        while (who < waiting_.size() && entry.index >= waiting_[who].first + waiting_[who].count)
          ++who;
        const bool is_awaited = who < waiting_.size() && entry.index >= waiting_[who].first;
        if (entry.kind == entry_kind::command)
          add({entry.index, batch.term(), batch.leader_time(), entry.content}, is_awaited ? &waiting_[who] : nullptr);
        else if (!is_skipped(entry))
          add(entry);
      }
    }
  }

  // Runs point to who awaits them: a move keeps them in place, a copy would not.
  entries_workload(entries_workload&&) = default;
  entries_workload& operator=(entries_workload&&) = default;

  /// Nothing else may be called afterwards.
  [[nodiscard]] room take_room() {
    clear_all(commands_, runs_);
    return {std::move(commands_), std::move(runs_)};
  }

  [[nodiscard]] bool is_done() const { return run_ == runs_.size(); }
  [[nodiscard]] log_index last() const { return batches_.back().last(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] const std::vector<entry_batch>& batches() const { return batches_; }
  /// Returns the batch that holds the entry at `index`, which must be one of these.
  [[nodiscard]] const entry_batch& batch_of(log_index index) const {
    return *std::ranges::lower_bound(batches_, index, {}, &entry_batch::last);
  }

  /// Returns the index of the next entry that is not skipped. Must not be done.
  [[nodiscard]] log_index next_index() const {
    return runs_[run_].place ? runs_[run_].place->index : commands_[next_].index;
  }

  /// Returns the next entry if it is for the applier itself, and passes it. Must not be done.
  [[nodiscard]] std::optional<entry_view> take_place() {
    return runs_[run_].place ? runs_[run_++].place : std::nullopt;
  }

  // The next entry must be a command for these.

  /// Returns the term of the next portion's commands.
  [[nodiscard]] term_number next_term() const { return commands_[next_].term; }

  /// Returns the commands that `advance` would hand over.
  [[nodiscard]] std::span<command> next_commands(std::size_t most) {
    return std::span{commands_}.subspan(next_, std::min({runs_[run_].end - next_, most, most_at_once}));
  }

  /// Passes at most `most` commands without applying them. The portion has no answers.
  [[nodiscard]] answered_portion<Who> skip(std::size_t most) {
    auto portion = begin_portion();
    end_portion(portion, std::min(runs_[run_].end - next_, most));
    return portion;
  }

  /// Applies at most `most` commands at feature level `level`. With `is_awaited` their answers are needed in any case.
  [[nodiscard]] answered_portion<Who> advance(state_machine& machine, versioned_level level = 1,
                                              std::size_t most = most_at_once, bool is_awaited = false,
                                              progress_mark before = {}) {
    auto portion = begin_portion();
    portion.answers.progress = std::move(before);
    const auto commands = next_commands(most);
    portion.answers.ends.reserve(commands.size());
    is_awaited = is_awaited || portion.who != nullptr;
    for (auto& each : commands) {
      each.level = level_in(level);
      each.version = version_in(level);
      each.is_awaited = is_awaited;
    }
    const auto applied = machine.apply(commands, portion.answers);
    portion.answers.progress = {};
    TROUPE_ASSERT(applied > 0 && applied <= commands.size() && applied == portion.answers.count(),
                  "a state machine answers each command it applies, once");
    end_portion(portion, applied);
    return portion;
  }

  /// Who still awaits answers, each from the first missing one on.
  [[nodiscard]] std::vector<Who> unanswered() const {
    std::vector<Who> left;
    for (auto run = run_; run < runs_.size(); ++run) {
      if (!runs_[run].who)
        continue;
      left.push_back(*runs_[run].who);
      if (next_ > runs_[run].begin)
        left.back().offset += static_cast<std::uint32_t>(next_ - runs_[run].begin);
    }
    return left;
  }

private:
  /// Commands of one term, awaited by the same one; or none, and a place between commands.
  struct run_of_commands {
    std::size_t begin = 0;
    std::size_t end = 0;
    const Who* who = nullptr;
    std::optional<entry_view> place = {};
  };

  [[nodiscard]] answered_portion<Who> begin_portion() const {
    const auto& run = runs_[run_];
    return {run.who, (run.who ? run.who->offset : 0) + static_cast<std::uint32_t>(next_ - run.begin), {}};
  }

  void end_portion(answered_portion<Who>& portion, std::size_t commands) {
    portion.commands = commands;
    next_ += commands;
    if (next_ == runs_[run_].end)
      ++run_;
  }

  [[gnu::always_inline]] void add(command next, const Who* who) {
    if (TROUPE_MUTANT(canary) && next.index.value() % 10 == 0 && !next.content.empty())
      next.content.remove_suffix(1);
    commands_.push_back(next);
    if (std::exchange(ends_run_, false) || runs_.back().who != who)
      runs_.push_back({commands_.size() - 1, commands_.size(), who});
    else
      runs_.back().end = commands_.size();
  }

  void add(const entry_view& place) {
    runs_.push_back({commands_.size(), commands_.size(), nullptr, place});
    ends_run_ = true;
  }

  std::vector<entry_batch> batches_; ///< Keep what the commands point into.
  std::vector<Who> waiting_;
  std::vector<command> commands_;
  std::vector<run_of_commands> runs_;
  std::size_t bytes_ = 0;
  std::size_t run_ = 0;
  std::size_t next_ = 0;
  bool ends_run_ = true; ///< During construction: the next command begins a new run.
};

/// Queries on their way through the state machine. `Who` has `offset`.
template <class Who>
class query_workload {
public:
  query_workload(entry_block block, Who who)
      : block_{std::move(block)}, who_{std::move(who)}, next_{block_.payload.view(), {}} {}

  [[nodiscard]] bool is_done() const { return thrown_ || next_ == entry_iterator{}; }
  /// Returns the exception's text if a query has thrown. That query is the first of `unanswered`.
  [[nodiscard]] const std::optional<std::string>& thrown() const { return thrown_; }

  [[nodiscard]] instant deadline() const { return who_.deadline; }

  /// Answers the next portion, of at most `most` queries; must not be done.
  [[nodiscard]] answered_portion<Who> advance(state_machine& machine, std::size_t most = most_at_once) {
    answered_portion<Who> portion;
    portion.who = &who_;
    portion.offset = who_.offset + answered_;
    for (; !is_done() && !portion.answers.is_full() && portion.answers.count() < std::min(most, most_at_once); ++next_) {
      const auto before = portion.answers.count();
      if (before % prefetched_queries == 0)
        announce_next(machine);
      if (before == prefetched_queries)
        reserve_for_rest(portion.answers);
      try {
        machine.query((*next_).content, portion.answers);
      } catch (const unfinished_query&) {
        throw;
      } catch (...) {
        thrown_ = current_exception_text();
        keep_first(before, portion.answers);
        break;
      }
      TROUPE_ASSERT(portion.answers.count() == before + 1, "a state machine answers each query, once");
    }
    answered_ += static_cast<std::uint32_t>(portion.answers.count());
    return portion;
  }

  /// Who awaits the rest, from the first missing answer on.
  [[nodiscard]] Who unanswered() const {
    auto rest = who_;
    rest.offset += answered_;
    return rest;
  }

private:
  static constexpr std::size_t prefetched_queries = 32;

  static void keep_first(std::size_t count, answer_list& answers) {
    answers.ends.resize(count);
    answers.bytes.resize(count == 0 ? 0 : answers.ends.back());
    std::erase_if(answers.shared, [count](const auto& each) { return each.answer >= count; });
  }

  /// Expects the other answers to be like the first ones. Growing step by step would copy each about once more.
  void reserve_for_rest(answer_list& answers) const {
    constexpr std::size_t most_bytes = std::size_t{256} << 10;
    const auto count = std::min<std::size_t>(block_.count - answered_, most_at_once);
    answers.bytes.reserve(std::min((answers.bytes.size() / answers.count() + 1) * (count + 1), most_bytes));
  }

  void announce_next(const state_machine& machine) const {
    std::array<std::string_view, prefetched_queries> contents;
    std::size_t count = 0;
    for (auto each = next_; each != entry_iterator{} && count < contents.size(); ++each)
      contents[count++] = (*each).content;
    try {
      machine.prefetch_queries(std::span{contents}.first(count));
    } catch (...) { // It is only a hint.
    }
  }

  entry_block block_;
  Who who_;
  entry_iterator next_;
  std::uint32_t answered_ = 0;
  std::optional<std::string> thrown_;
};

} // namespace troupe
