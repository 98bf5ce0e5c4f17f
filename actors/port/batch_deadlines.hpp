/// \file
/// Ends a port's batches that the peer has not ended by their deadline.
#pragma once

#include "actors/requests/overtime.hpp"
#include "messages/evaluation_report.hpp"
#include "troupe/raft_messages.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

namespace troupe {

/// A peer ends what it holds by itself. But what is in its applier waits for the state machine, however long that
/// takes.
///
/// For example, a command commits at 0 s, and `apply` hangs. With a limit of 5.5 s, the port then reports `uncertain`.
/// It drops the answer if one comes later. A long evaluation that the leader reports does not count.
/// A command's limit begins anew with each command that finishes ahead of it.
class batch_deadlines {
public:
  struct batch {
    std::uint64_t number = 0;
    refusal when_overdue = refusal::uncertain;
    instant due;
  };

  explicit batch_deadlines(duration limit) : limit_{limit} {}

  void add(std::uint64_t number, operation what, instant now) {
    if (what == operation::command)
      commands_.push_back({number, refusal::uncertain, now + limit_});
    else
      reads_.push_back({number, refusal::not_ready, now + limit_});
  }

  /// The batches before `number` have ended.
  void forget_before(std::uint64_t number) {
    for (auto* open : {&commands_, &reads_})
      while (!open->empty() && open->front().number < number)
        open->pop_front();
  }

  void note(const evaluation_report& report) {
    if (const auto paused = evaluation_.follow(report))
      for (auto* open : {&commands_, &reads_})
        for (auto& each : *open)
          each.due = due_of(each) + *paused;
  }

  void note_answer(std::uint64_t number, instant now) {
    if (std::ranges::binary_search(commands_, number, {}, &batch::number))
      overtime_.note_answer(number, now);
  }
  /// Notes when this node's applier last finished an entry. The peer ends the commands that are not committed.
  void note_applied(instant at) { applied_at_ = at; }
  /// Returns whether `note_applied` is due before `take_overdue`.
  [[nodiscard]] bool is_command_overdue(instant now) const { return first_due(commands_) <= now; }

  [[nodiscard]] std::optional<batch> take_overdue(instant now) {
    auto& open = is_command_overdue(now) ? commands_ : reads_;
    if (first_due(open) > now)
      return std::nullopt;
    const auto first = open.front();
    open.pop_front();
    return first;
  }

  /// Returns when a timer is to fire, unless one is set or none is needed. `note_timer` is to follow.
  [[nodiscard]] std::optional<instant> take_timer() {
    const auto due = std::min(first_due(commands_), first_due(reads_));
    return due == instant::max() || std::exchange(is_timer_set_, true) ? std::nullopt : std::optional{due};
  }
  void note_timer() { is_timer_set_ = false; }

private:
  [[nodiscard]] instant due_of(const batch& one) const {
    return one.when_overdue == refusal::uncertain ? overtime_.deadline_of(one.number, one.due, applied_at_) : one.due;
  }
  [[nodiscard]] instant first_due(const std::deque<batch>& open) const {
    return open.empty() ? instant::max() : due_of(open.front());
  }

  duration limit_;
  std::deque<batch> commands_;
  std::deque<batch> reads_;
  overtime overtime_{limit_};
  instant applied_at_{};
  evaluation_report evaluation_;
  bool is_timer_set_ = false;
};

} // namespace troupe
