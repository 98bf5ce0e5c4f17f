/// \file
/// Lets a program's thread call the library, and leaves nothing of CAF behind on that thread.
#pragma once

#include "actors/seam/seam.hpp"

namespace troupe {

/// Each spawn gives its thread a reference to the actor system's logger, and `~actor_system` waits for all of those.
/// For example, a pool thread calls `node::state` once, and then idles. The node's destructor would never return.
///
/// This guard drops that reference at its end, unless the thread had it before. Each public call that spawns needs one.
class logger_guard {
public:
  logger_guard() = default;
  ~logger_guard() {
    if (caf::logger::current_logger() != before_)
      seam::forget_logger();
    else if (before_ != nullptr)
      clear_at_thread_end();
  }

  logger_guard(const logger_guard&) = delete;
  logger_guard& operator=(const logger_guard&) = delete;

private:
  /// At a thread's end, CAF releases that reference and keeps its pointer. A static actor system would release it
  /// again. Thread-local objects end in the reverse order, so this one clears the pointer before that.
  static void clear_at_thread_end() {
    struct clearer {
      ~clearer() { seam::forget_logger(); }
    };
    thread_local const clearer at_end;
  }

  const caf::logger* before_ = caf::logger::current_logger();
};

/// The actor through which a thread makes a blocking call. `script/check` allows the library no other scoped actor.
class blocking_caller : private logger_guard, public caf::scoped_actor {
public:
  explicit blocking_caller(caf::actor_system& system) : caf::scoped_actor{system} {}
};

} // namespace troupe
