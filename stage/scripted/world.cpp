#include "stage/scripted/world.hpp"

#include "actors/loop/calling_thread.hpp"
#include "messages/text.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe {

namespace {

std::shared_ptr<stage_runtime> make_only_runtime(std::uint64_t seed) {
  if (on_failed_assertion != nullptr)
    throw std::logic_error{"scripted_cluster: another simulated cluster exists. Destroy it first, or give both the "
                           "same `scripted_world`"};
  const logger_guard guard;
  return std::make_shared<stage_runtime>(seed);
}

} // namespace

void require_argument(bool holds, const std::string& otherwise) {
  if (!holds)
    throw std::invalid_argument{"scripted_cluster: " + otherwise};
}

scripted_stage::scripted_stage(std::uint64_t seed) : seed_{seed}, runtime_{make_only_runtime(seed)} {}

scripted_stage::~scripted_stage() {
  runtime_->strike();
  while (!clusters_.empty())
    clusters_.pop_back();
}

void scripted_stage::run(const std::function<void()>& act, scripted_hosts* caller) try {
  const logger_guard guard;
  runtime_->judge().demand();
  act();
  runtime_->settle();
  runtime_->judge().demand();
} catch (const story_failed& failure) {
  if (!has_failed_)
    failed_cluster_ = find_failed_cluster(caller);
  if (!has_failed_ && failed_cluster_ != nullptr)
    failed_cluster_->recorder().note(trace_event::kind::breaks, runtime_->player(), failure.what());
  has_failed_ = runtime_->judge().failed();
  auto words = (failed_cluster_ != nullptr ? failed_cluster_->report() : report()) + ": " + failure.what();
  for (const auto& line : runtime_->judge().details())
    words += '\n' + line;
  throw cluster_failure{words};
}

// A cluster's checkers have its verdict. A failed assertion has only the actor that was running.
scripted_hosts* scripted_stage::find_failed_cluster(scripted_hosts* caller) const {
  const auto found = std::ranges::find_if(clusters_, [](const auto& each) { return each->judge().failed(); });
  if (found != clusters_.end())
    return found->get();
  const auto player = runtime_->playing_process();
  return runtime_->judge().failed() && player.peer != nobody ? clusters_[player.cluster].get() : caller;
}

void scripted_stage::advance(duration span, scripted_hosts* caller) {
  require_argument(span >= duration::zero(), "time cannot go back");
  run([&] { runtime_->run_for(span); }, caller);
}

bool scripted_stage::run_until(const std::function<bool()>& holds, duration limit, scripted_hosts* caller) {
  require_argument(limit >= duration::zero(), "time cannot go back");
  const auto now = runtime_->now();
  require_argument(limit < instant::max() - now, "run_until needs a finite limit");
  bool has_held = false;
  run([&] { has_held = runtime_->run_until(now + limit, holds); }, caller);
  return has_held;
}

std::string scripted_stage::report() const {
  auto lines = "seed " + text(seed_) + " at " + std::to_string(runtime_->milliseconds()) + " ms";
  for (const auto& each : clusters_)
    if (!each->options().diagram_file.empty() && !each->is_closed())
      lines += '\n' + each->report();
  return lines;
}

void scripted_stage::note_log_line(std::string_view line) {
  const auto [peer, cluster] = runtime_->playing_process();
  if (const auto at = line.find("event="); at != std::string_view::npos && peer != nobody)
    clusters_[cluster]->recorder().note(trace_event::kind::logs, peer, std::string{line.substr(at)});
}

// -- the calls of `scripted_world` -----------------------------------------------------------------------------------

scripted_world::scripted_world(std::uint64_t seed) : stage_{std::make_shared<scripted_stage>(seed)} {}

caf::actor scripted_world::service(const std::string& cluster, peer_id id) const {
  require_argument(id != nobody, "the id is `nobody`. If leader() has returned it, advance time first");
  return stage_->services().handle_of(cluster, id);
}

caf::actor scripted_world::spawn(const std::function<caf::actor(caf::actor_system&)>& factory) {
  caf::actor made;
  stage_->run(
      [&] {
        made = factory(stage_->runtime().system());
        require_event_based(made, "actor");
        auto& runtime = stage_->runtime();
        runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(made));
        made->attach_functor([&runtime](const caf::error& reason) {
          if (seam::is_of_exception(reason))
            runtime.judge().fail("an actor of `spawn` has ended with an exception");
        });
      },
      nullptr);
  return made;
}

void scripted_world::advance(duration span) {
  stage_->advance(span, nullptr);
}

bool scripted_world::run_until(const std::function<bool()>& holds, duration limit) {
  return stage_->run_until(holds, limit, nullptr);
}

duration scripted_world::elapsed() const {
  return stage_->elapsed();
}

std::string scripted_world::report() const {
  return stage_->report();
}

} // namespace troupe
