#include "actors/loop/outbox.hpp"

#include "actors/loop/event_loop.hpp"
#include "actors/loop/held_handles.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

namespace {

/// An actor with more messages than these is not lone. It handles the rest on its own thread.
constexpr std::size_t most_lent_messages = 8;

} // namespace

outbox::outbox(event_loop& loop)
    : loop_{loop}, messages_of_program_{std::min(most_lent_messages, seam::messages_beside_workers(loop.system()))} {}

void outbox::add(std::shared_ptr<event_loop> to, caf::resumable* job) {
  const bool may_borrow = job->subtype() == caf::resumable::io_actor && to->may_borrow_;
  const auto& sockets = loop_.its_sockets();
  if (!may_borrow || persister_ || !lending_.admits_persister(sockets.turn_began()))
    return jobs_.push_back({std::move(to), job});
  persister_ = {std::move(to), job};
  persister_held_since_ = sockets.turn_began();
  link_sends_before_ = sockets.priority_sends();
}

void outbox::wake_others() {
  for (std::size_t at = 0; at < jobs_.size();) { // An ended loop releases its job, whose destructor may add more.
    const auto [to, job] = std::move(jobs_[at++]);
    to->pass_on(job);
  }
  jobs_.clear();
}

void outbox::wake_persister() {
  if (const auto held = std::exchange(persister_, std::nullopt)) {
    lending_.note_persister_woken(std::chrono::steady_clock::now() - persister_held_since_);
    held->to->pass_on(held->job);
  }
}

// The program's actor comes first: it may bring more commands for the same sync.
bool outbox::run_or_wake(instant now) {
  const auto& sockets = loop_.its_sockets();
  const auto worked = now - sockets.turn_began();
  const bool runs_actor = has_one_actor_of_program() && !loop_.has_work() && lending_.admits_actor(worked, now);
  if (runs_actor)
    now += run_actor_of_program();
  wake_others();
  if (now - persister_held_since_ >= lending::busy_time)
    wake_persister();
  if (loop_.has_work())
    return runs_actor;
  const bool awaits_replies = sockets.priority_sends() != link_sends_before_;
  if (persister_ && !(awaits_replies && sockets.has_input())) // The follower may be a node of this very loop.
    run_persister(awaits_replies);
  return false;
}

// An actor of another system may own this loop's system, whose destructor waits for this thread.
bool outbox::has_one_actor_of_program() const {
  return messages_of_program_ > 0 && jobs_.size() == 1 && jobs_[0].job->subtype() == caf::resumable::scheduled_actor
      && &loop_.system_of(*jobs_[0].job) == &loop_.system();
}

// The actor may wait for this loop, in a handler or in its destructor. A spare thread then takes the loop.
duration outbox::run_actor_of_program() {
  auto* const job = jobs_[0].job;
  jobs_.clear();
  const auto began = std::chrono::steady_clock::now();
  bool is_finished = false;
  {
    const event_loop::long_work work{loop_};
    // An actor keeps its context, and may outlive this loop. So it gets the system's.
    is_finished = work.has_stand_in()
        && job->resume(seam::context_of(loop_.system()), messages_of_program_) != caf::resumable::resume_later;
    is_finished ? intrusive_ptr_release(job) : seam::schedule(loop_.system(), job);
  }
  const auto took = std::chrono::steady_clock::now() - began;
  lending_.note_actor_run(took, is_finished);
  return took;
}

void outbox::run_persister(bool awaits_replies) {
  const auto [home, job] = *std::exchange(persister_, std::nullopt);
  const auto began = std::chrono::steady_clock::now();
  {
    const event_loop::long_work work{loop_};
    held_handles::begin_turn();
    if (work.has_stand_in() && job->resume(home.get(), most_lent_messages) != caf::resumable::resume_later)
      intrusive_ptr_release(job);
    else
      home->pass_on(job);
    loop_.release_held_handles();
  }
  lending_.note_persister_run(std::chrono::steady_clock::now() - began, awaits_replies);
}

} // namespace troupe
