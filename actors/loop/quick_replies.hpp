/// \file
/// Actors of the loop that exchange one request after another with a program's actor.
#pragma once

#include "actors/loop/loop_actor.hpp"

namespace troupe {

/// An actor on a loop, which handles a reply on the thread of the actor that sends it.
///
/// On the loop alone, each round trip would wait for a turn, and a busy loop has 50 turns a second.
/// On CAF's scheduler, the actor could not end without a free worker.
/// Its handlers of replies must use neither the loop's sockets nor its timers.
class with_quick_replies : public on_loop<caf::event_based_actor> {
public:
  explicit with_quick_replies(caf::actor_config& config) : on_loop{config} {
    if (home_ != nullptr)
      home_of_replies_ = &at_sender_.emplace(loop());
  }

private:
  /// Handles one message at once, and leaves any further ones to the loop.
  class calling_executor final : public seam::executor {
  public:
    explicit calling_executor(event_loop& loop) : seam::executor{&loop.system()}, loop_{loop} {}

    void exec_later(caf::resumable* job) override {
      if (job->resume(&loop_, 1) == caf::resumable::resume_later)
        loop_.exec_later(job);
      else
        intrusive_ptr_release(job);
    }

  private:
    event_loop& loop_;
  };

  std::optional<calling_executor> at_sender_;
};

} // namespace troupe
