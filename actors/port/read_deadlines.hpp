/// \file
/// Ends a port's reads that wait too long for a state machine.
#pragma once

#include "actors/requests/overtime.hpp"
#include "actors/support/fifo.hpp"
#include "messages/evaluation_report.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace troupe {

/// The applier answers reads directly, so the peer cannot end them while `query` hangs.
///
/// With a limit of 5.5 s, the port then reports `not_ready`. It drops the answer if one comes later.
/// A long evaluation that the leader reports does not count. Nor does the wait for its answers to earlier reads.
class read_deadlines {
public:
  explicit read_deadlines(duration limit) : limit_{limit} {}

  void add(std::uint64_t number, instant now) { open_.push_back({number, now + limit_}); }

  /// Notes answers to reads that have come from the leader.
  void note_answers(std::uint64_t number, instant now) { overtime_.note_answer(number, now); }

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

  /// Returns the number of a batch that is overdue, and forgets it.
  [[nodiscard]] std::optional<std::uint64_t> take_overdue(instant now) {
    if (open_.empty() || first_due() > now)
      return std::nullopt;
    const auto number = open_.front().number;
    open_.pop_front();
    return number;
  }

  /// Returns when a timer is to fire, unless one is set or none is needed. `note_timer` is to follow.
  [[nodiscard]] std::optional<instant> take_timer() {
    return open_.empty() || std::exchange(is_timer_set_, true) ? std::nullopt : std::optional{first_due()};
  }
  void note_timer() { is_timer_set_ = false; }

private:
  struct batch {
    std::uint64_t number = 0;
    instant due;
  };

  [[nodiscard]] instant first_due() const { return overtime_.deadline_of(open_.front().number, open_.front().due, {}); }

  duration limit_;
  overtime overtime_{limit_};
  fifo<batch> open_;
  evaluation_report evaluation_;
  bool is_timer_set_ = false;
};

} // namespace troupe
