/// \file
/// The jobs that a turn of a shared event loop has for other threads.
#pragma once

#include "actors/loop/lending.hpp"
#include "actors/seam/seam.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace troupe {

class event_loop;

/// A shared loop wakes the actors of other threads only behind its turn's output. Otherwise a woken thread would
/// preempt it before its sends, and a burst of messages would wake their receiver again and again.
/// A loop with nothing else to do may run such an actor itself: see lending.hpp.
///
/// Only the thread that holds the loop uses this. So a spare thread finds the jobs that wait behind long work.
class outbox {
public:
  explicit outbox(event_loop& loop);

  /// `to` is the loop that was asked to run `job`.
  void add(std::shared_ptr<event_loop> to, caf::resumable* job);
  [[nodiscard]] bool is_empty() const { return jobs_.empty() && !persister_; }

  /// Passes all jobs to their threads, except a persister that may yet run here.
  void wake_others();
  void wake_persister();

  /// Ends a turn whose output has left, and whose work was done at `now`. A persister may stay for the next turn.
  /// Returns whether an actor of the program has run, and has left work for the loop.
  [[nodiscard]] bool run_or_wake(instant now);

  /// Whether the next turn must not wait for input.
  [[nodiscard]] bool needs_turn() const { return persister_ || lending_.awaits_turn(); }
  /// See `lending::note_turn`.
  void note_turn(lending::inputs found) { lending_.note_turn(found); }
  void stop_lending() { lending_.stop(); }

private:
  struct entry {
    std::shared_ptr<event_loop> to;
    caf::resumable* job;
  };

  [[nodiscard]] bool has_one_actor_of_program() const;
  /// Returns how long that took.
  duration run_actor_of_program();
  void run_persister(bool awaits_replies);

  event_loop& loop_;
  std::size_t messages_of_program_; ///< So many may an actor of the program handle here at a time. May be 0.
  lending lending_;
  std::vector<entry> jobs_;
  std::optional<entry> persister_;      ///< Held back until the loop has nothing else to do.
  instant persister_held_since_;        ///< The start of the turn that has woken it.
  std::uint64_t link_sends_before_ = 0; ///< Until then.
};

/// A user's code may wait for an actor in the outbox. So this wakes them now, and all later ones at once, until it is
/// destroyed. On other threads than a shared loop's it changes nothing.
class outbox_bypass {
public:
  outbox_bypass();
  ~outbox_bypass();
  outbox_bypass(const outbox_bypass&) = delete;
  outbox_bypass& operator=(const outbox_bypass&) = delete;
};

} // namespace troupe
