/// \file
/// Decides whether and when a client sends a command again. Pure.
#pragma once

#include "troupe/resp_reply.hpp"
#include "troupe/types.hpp"

#include <cstddef>
#include <optional>

namespace troupe {

/// How one try ended, from the least informative to the most.
enum class try_outcome {
  unreachable, ///< The command was not sent.
  lost,        ///< It was sent, and no reply came.
  untrusted,   ///< It was not sent, because TLS refused one of the ends.
  refused,     ///< It did not run, and another node or a later try may run it.
  uncertain,   ///< The node does not know whether it ran.
  replied,     ///< Any other reply, also an error.
};

/// Classifies the reply to a command that was sent.
[[nodiscard]] try_outcome outcome_of(const resp_reply& reply);

struct retry_policy {
  /// The command is sent again even if it may have run.
  bool repeats = true;
  /// Tries go on even if no node has been reached yet.
  bool waits_for_nodes = true;
  /// A node that is slow with the command is left for the next. It may still run the command much later.
  bool leaves_slow_nodes = true;
};

/// The tries of one call. They go round the addresses, with a growing pause after each round.
class retries {
public:
  retries(retry_policy policy, std::size_t addresses, duration try_timeout, instant deadline)
      : policy_{policy}, addresses_{addresses}, try_timeout_{try_timeout}, deadline_{deadline} {}

  struct deadlines {
    instant login; ///< For connecting and logging in.
    instant reply;
  };

  /// Begins a try, and returns when it times out.
  [[nodiscard]] deadlines begin_try(instant now);

  /// Ends the try. Returns the pause before the next one, or nothing if the call ends.
  [[nodiscard]] std::optional<duration> end_try(try_outcome outcome, instant now);

  /// Returns whether a try without a clear reply may have run the command, or may yet.
  [[nodiscard]] bool may_have_run() const { return may_have_run_; }

private:
  retry_policy policy_;
  std::size_t addresses_;
  duration try_timeout_;
  instant deadline_;
  instant try_deadline_;
  duration pause_ = std::chrono::milliseconds{5};
  std::size_t tries_ = 0;
  std::size_t untrusted_in_a_row_ = 0;
  bool may_have_run_ = false;
};

} // namespace troupe
