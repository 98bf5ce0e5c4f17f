/// \file
/// Signals as something to wait for, instead of something that happens in the middle of anything.
#pragma once

#include "troupe/types.hpp"

#include <csignal>
#include <cstdint>
#include <initializer_list>
#include <optional>

namespace troupe {

/// Blocks SIGINT and SIGTERM for this thread and every thread it starts from then on, and hands them out one by one.
/// Make one before any thread is started.
/// Also tells who sent one: what stopped a node is the first question after it.
class stop_signals {
public:
  /// `others` are handed out, too.
  explicit stop_signals(std::initializer_list<int> others = {});
  ~stop_signals();
  stop_signals(const stop_signals&) = delete;
  stop_signals& operator=(const stop_signals&) = delete;

  struct arrival {
    int number = 0;
    std::uint32_t sender = 0; ///< Process id.
  };

  /// Waits until a signal comes.
  arrival wait();

  /// Waits until a signal comes or `timeout` has passed.
  [[nodiscard]] std::optional<arrival> wait(duration timeout);

  /// The same; true if one came.
  [[nodiscard]] bool wait_for(duration timeout) { return wait(timeout).has_value(); }

  /// Gives SIGINT and SIGTERM their usual effect back: the next one ends the process. Others stay blocked.
  void let_go();

private:
  [[nodiscard]] std::optional<arrival> take();

  int descriptor_ = -1;
};

/// Makes SIGINT and SIGTERM end a container's first process, too. The kernel ignores them there, unless it has a handler.
void end_on_signals_as_init();

} // namespace troupe
