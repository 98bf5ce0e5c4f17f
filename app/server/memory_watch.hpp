/// \file
/// Decides whether a node is over its memory limit.
#pragma once

#include "app/node/node_state.hpp"
#include "app/server/server_events.hpp"
#include "app/server/store_upkeep.hpp"
#include "app/server/timers.hpp"

#include <cstdint>

namespace troupe::resp {

/// An unsharded leader marks its store by its own memory. A sharded node reports to the leaders of its groups.
class memory_watch {
public:
  /// All arguments must outlive it.
  memory_watch(const gauges& measures, node_state& node, timers& alarms, store_upkeep& upkeep, server_output& out)
      : gauges_{measures}, node_{node}, timers_{alarms}, upkeep_{upkeep}, out_{out} {}

  /// Returns whether `maxmemory` has changed since the last `begin_check`.
  [[nodiscard]] bool has_new_limit() const { return node_.settings.now().max_memory != limit_; }
  /// Sets the timer for the next check. This one ends with the peer's status, which says what the log takes up.
  /// `input_bytes` is what the input of all clients takes up.
  void begin_check(std::size_t input_bytes);
  void end_check(std::size_t input_bytes);

private:
  void measure(std::size_t input_bytes);

  const gauges& gauges_;
  node_state& node_;
  timers& timers_;
  store_upkeep& upkeep_;
  server_output& out_;
  std::uint64_t limit_ = 0;   ///< In bytes; 0: none.
  bool is_limit_new_ = false; ///< Nothing was measured against it yet.
  bool is_checking_ = false;
  duration took_{}; ///< How long the last measurement took.
};

} // namespace troupe::resp
