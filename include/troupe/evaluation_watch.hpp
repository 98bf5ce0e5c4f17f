/// \file
/// What a long evaluation shares with its leader. See `peer_options::has_long_evaluations`.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace troupe {

/// An applier receives no message during `state_machine::evaluate`, so it shares two atomics with its peer.
/// No other data depends on them. So their operations need no order. The label reaches the peer as a message.
class evaluation_watch {
public:
  // The state machine calls these, within `evaluate` and on its thread.

  /// Begins work that can be killed. It must `pulse` from now on.
  void begin() {
    replace(state::idle, state::running);
    pulse();
  }
  /// Describes the present work. All nodes receive the label ten times a second, so keep it to a few KiB.
  /// Each change costs a message, so show progress with `pulse` instead.
  void set_label(std::string label) {
    if (label == label_)
      return;
    label_ = std::move(label);
    if (send_label_)
      send_label_(label_);
  }
  /// Returns the label of the present work. It may be empty.
  [[nodiscard]] std::string label() const { return label_; }
  /// Ends that work. Returns true if it was killed: its result must not count then.
  [[nodiscard]] bool end() {
    rest();
    set_label({});
    return !replace(state::running, state::idle);
  }
  /// Shows that the work goes on. The leader gives up if two seconds pass without another `pulse`, `rest` or `end`.
  void pulse() { progress_.store(++pulses_, std::memory_order_relaxed); }
  /// Suspends the timeout until the next `pulse`. Call it before work that is certain to end.
  void rest() { progress_.store(0, std::memory_order_relaxed); }
  /// Returns whether the work is to stop at once.
  [[nodiscard]] bool is_killed() const { return state_.load(std::memory_order_relaxed) == state::killed; }

  // The applier calls this.

  /// Has `send` called with each new label.
  void set_label_sender(std::function<void(const std::string&)> send) { send_label_ = std::move(send); }

  // The peer calls these.

  /// Returns whether `kill` would succeed.
  [[nodiscard]] bool is_running() const { return state_.load(std::memory_order_relaxed) == state::running; }
  /// Kills the present work. Returns false, and does nothing, outside `begin` and `end`.
  [[nodiscard]] bool kill() { return replace(state::running, state::killed); }
  /// Kills the present work, and all that begins later.
  void abandon() { state_.store(state::killed, std::memory_order_relaxed); }
  /// Returns a number that each `pulse` changes; 0 while no pulse is due.
  [[nodiscard]] std::uint64_t progress() const { return progress_.load(std::memory_order_relaxed); }

private:
  enum class state : std::uint8_t { idle, running, killed };

  bool replace(state expected, state next) {
    return state_.compare_exchange_strong(expected, next, std::memory_order_relaxed);
  }

  std::atomic<state> state_{state::idle};
  std::atomic<std::uint64_t> progress_{0};

  // Only the applier and its state machine use these.
  std::uint64_t pulses_ = 0;
  std::string label_;
  std::function<void(const std::string&)> send_label_;
};

} // namespace troupe
