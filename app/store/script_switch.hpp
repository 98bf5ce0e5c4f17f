/// \file
/// SCRIPT KILL: how the gateway ends a script that an applier is running.
#pragma once

#include "troupe/types.hpp"

#include <atomic>
#include <optional>

namespace troupe::commands {

/// An applier receives no message while a script runs, so this is the one value that it shares with the gateway.
/// No other data depends on it. So its operations need no order.
class script_switch {
public:
  void begin(instant now) { began_.store(now, std::memory_order_relaxed); }
  /// Returns whether the script that has just ended was killed.
  [[nodiscard]] bool end() { return began_.exchange(none, std::memory_order_relaxed) == killed; }
  [[nodiscard]] bool is_killed() const { return began_.load(std::memory_order_relaxed) == killed; }

  /// Returns when the script began that is running, and is not killed.
  [[nodiscard]] std::optional<instant> began() const {
    const auto at = began_.load(std::memory_order_relaxed);
    return at == none || at == killed ? std::nullopt : std::optional{at};
  }
  /// Returns false if no script runs.
  [[nodiscard]] bool kill() {
    auto running = began();
    return running && began_.compare_exchange_strong(*running, killed, std::memory_order_relaxed);
  }

private:
  static constexpr instant none = instant::max();
  static constexpr instant killed = instant::min();

  std::atomic<instant> began_{none};
};

} // namespace troupe::commands
