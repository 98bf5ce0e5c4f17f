/// \file
/// Ends the work for clients when a turn of the event loop has lasted long enough.
#pragma once

#include "troupe/types.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <utility>

namespace troupe::resp {

/// Connections count their work, and stop between two commands once the slice is over. They then wait in the server's
/// queue. While any wait, each runs one quantum at a time, and newcomers join the queue.
class time_slice {
public:
  static constexpr duration length = std::chrono::milliseconds{10};
  /// The clock is read after this much work, in bytes of input or their equal.
  static constexpr std::size_t quantum = std::size_t{16} << 10;
  /// The work for a command or a message, beside its bytes.
  static constexpr std::size_t least_work = 64;
  /// A walk over all connections visits this many between two readings of the clock.
  static constexpr std::size_t clients_per_step = 256;

  /// `turn_time` returns how long the loop's turn has lasted. Without it no slice ends.
  explicit time_slice(std::function<duration()> turn_time = {}) : turn_time_{std::move(turn_time)} {}

  [[nodiscard]] bool is_over() const { return is_over_; }
  void spend(std::size_t work) {
    if ((work_ += work) < quantum)
      return;
    work_ = 0;
    is_over_ = is_over_ || do_others_wait_ || is_late();
  }
  /// Reads the clock.
  [[nodiscard]] duration turn_time() const { return turn_time_ ? turn_time_() : duration{}; }
  [[nodiscard]] bool is_late() const { return turn_time() - began_ >= length; }

  // The server serves its queue with a whole slice, however much of the turn other actors have used.
  void begin_queue() { began_ = turn_time(); }
  void begin_quantum(bool do_others_wait) {
    is_over_ = false;
    do_others_wait_ = do_others_wait;
    work_ = 0;
  }
  void end_queue(bool do_any_wait) {
    is_over_ = do_any_wait;
    do_others_wait_ = false;
    began_ = {};
  }

private:
  std::function<duration()> turn_time_;
  duration began_{}; ///< Within the turn.
  std::size_t work_ = 0;
  bool is_over_ = false;
  bool do_others_wait_ = false;
};

} // namespace troupe::resp
