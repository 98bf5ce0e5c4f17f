/// \file
/// Cuts a program's callbacks, and the checks of its commands, into slices of time. No CAF.
#pragma once

#include "troupe/types.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <utility>

namespace troupe {

/// The event loop has had a turn, so the next slice may begin.
struct slice_due {};

/// An actor on the event loop must let heartbeats leave. So it stops after 5 ms, and goes on at `slice_due`.
///
/// For example, 30,000 callbacks of 0.1 ms run in some 500 slices. Most wait as whole replies of the peer.
/// That costs nothing for each of them, and they still count against `gather_limits`.
class time_slices {
public:
  /// `send_due` must send `slice_due` to the actor, behind a turn of its loop.
  time_slices(std::function<instant()> clock, std::function<void()> send_due)
      : clock_{std::move(clock)}, send_due_{std::move(send_due)} {}

  /// Returns whether a callback or a reply's handler may run now.
  [[nodiscard]] bool has_time() const { return !is_over_ && callbacks_.empty(); }

  /// Runs `callback()` now, or behind the callbacks that wait. It must own what it uses, unless `has_time`.
  template <class Callback>
  void call(Callback callback) {
    if (!has_time())
      return static_cast<void>(callbacks_.emplace_back(std::move(callback)));
    callback();
    count_step();
  }

  /// Runs `handle()` for a reply that brings callbacks: now, or behind the callbacks and replies that wait.
  template <class Handler>
  void receive(Handler handle) {
    if (!has_time() || !replies_.empty())
      return static_cast<void>(replies_.emplace_back(std::move(handle)));
    handle();
  }

  /// Runs `step()` until it returns true. It does so behind all that waits.
  template <class Step>
  void admit(Step step) {
    while (!is_over_ && !has_backlog()) {
      if (step())
        return;
      count_step();
    }
    operations_.emplace_back(std::move(step));
  }

  /// Returns whether a new operation must go through `admit`, to keep its order.
  [[nodiscard]] bool has_operations() const { return !operations_.empty(); }
  [[nodiscard]] bool has_backlog() const { return !callbacks_.empty() || !replies_.empty() || has_operations(); }

  /// Call it at `slice_due`.
  void resume() {
    is_over_ = is_due_sent_ = false;
    while (!is_over_ && has_backlog()) {
      if (auto& queue = callbacks_.empty() ? replies_ : callbacks_; !queue.empty()) {
        const auto next = std::move(queue.front());
        queue.pop_front();
        next();
      } else if (operations_.front()()) {
        operations_.pop_front();
      }
      count_step();
    }
  }

  /// Runs all that waits, and from now on everything at once. The actor ends.
  void finish() {
    is_finished_ = true;
    resume();
  }

private:
  static constexpr auto slice = std::chrono::milliseconds{5};
  static constexpr std::uint32_t steps_per_look = 8; ///< Reading the clock costs as much as a cheap callback.

  // The message leaves when a slice begins. So nothing waits while the loop turns often enough by itself.
  void count_step() {
    if (++steps_ % steps_per_look != 0 || is_finished_)
      return;
    const auto now = clock_();
    if (!std::exchange(is_due_sent_, true)) {
      began_at_ = now;
      send_due_();
    }
    is_over_ = now - began_at_ >= slice;
  }

  std::function<instant()> clock_;
  std::function<void()> send_due_;
  std::list<std::function<void()>> callbacks_;
  std::list<std::function<void()>> replies_;
  std::list<std::function<bool()>> operations_;
  instant began_at_{};
  std::uint32_t steps_ = 0;
  bool is_due_sent_ = false;
  bool is_over_ = false;
  bool is_finished_ = false;
};

} // namespace troupe
