/// \file
/// Ends a port's batches that the peer has not ended by their deadline.
#pragma once

#include "messages/evaluation_report.hpp"
#include "troupe/raft_messages.hpp"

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
class batch_deadlines {
public:
  struct batch {
    std::uint64_t number = 0;
    refusal when_overdue = refusal::uncertain;
    instant due;
  };

  explicit batch_deadlines(duration limit) : limit_{limit} {}

  void add(std::uint64_t number, operation what, instant now) {
    open_.push_back({number, what == operation::command ? refusal::uncertain : refusal::not_ready, now + limit_});
  }

  /// The batches before `number` have ended.
  void forget_before(std::uint64_t number) {
    while (!open_.empty() && open_.front().number < number)
      open_.pop_front();
  }

  void note(const evaluation_report& report) {
    if (const auto paused = evaluation_.follow(report))
      for (auto& each : open_)
        each.due += *paused;
  }

  [[nodiscard]] std::optional<batch> take_overdue(instant now) {
    if (open_.empty() || open_.front().due > now)
      return std::nullopt;
    const auto first = open_.front();
    open_.pop_front();
    return first;
  }

  /// Returns when a timer is to fire, unless one is set or none is needed. `note_timer` is to follow.
  [[nodiscard]] std::optional<instant> take_timer() {
    return open_.empty() || std::exchange(is_timer_set_, true) ? std::nullopt : std::optional{open_.front().due};
  }
  void note_timer() { is_timer_set_ = false; }

private:
  duration limit_;
  std::deque<batch> open_;
  evaluation_report evaluation_;
  bool is_timer_set_ = false;
};

} // namespace troupe
