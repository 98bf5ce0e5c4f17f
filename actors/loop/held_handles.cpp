#include "actors/loop/held_handles.hpp"

#include "actors/loop/calling_thread.hpp"

#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

namespace {

thread_local bool is_holding = false;
thread_local std::vector<caf::strong_actor_ptr> handles_of_turn;

/// Returns whether it has dropped `handle`.
bool drop_unless_last(caf::strong_actor_ptr& handle) {
  auto& references = handle->strong_refs;
  for (auto count = references.load(); count > 1;)
    if (references.compare_exchange_weak(count, count - 1))
      return handle.release() != nullptr;
  return false;
}

bool may_own_node(caf::abstract_actor* actor) {
  const auto* local = dynamic_cast<caf::local_actor*>(actor);
  return local != nullptr && dynamic_cast<loop_member*>(actor) == nullptr
      && std::string_view{local->name()} != "scoped_actor";
}

// An actor system waits for the spawned actor. A bare job could remain in the queue of a scheduler that stops.
void drop_on_worker(caf::actor_system& system, caf::strong_actor_ptr handle) {
  const logger_guard guard;
  system.spawn([last = handle.release()] { intrusive_ptr_release(last); });
}

} // namespace

void hold_for_turn(const caf::strong_actor_ptr& actor) {
  if (is_holding && actor && (handles_of_turn.empty() || handles_of_turn.back() != actor))
    handles_of_turn.push_back(actor);
}

void held_handles::begin_turn() {
  is_holding = true;
}

// An actor that has ended may have outlived its system. Without actors on the loop, no destructor waits for the loop.
void held_handles::release(caf::actor_system& system, const std::function<bool()>& has_actors) {
  while (!handles_of_turn.empty()) { // A destructor may add more.
    auto handle = std::move(handles_of_turn.back());
    handles_of_turn.pop_back();
    if (drop_unless_last(handle) || !may_own_node(handle->get()))
      continue;
    auto* const home = handle->home_system;
    if (!handle->get()->getf(caf::abstract_actor::is_terminated_flag))
      drop_on_worker(*home, std::move(handle));
    else if (has_actors())
      drop_on_worker(system, std::move(handle));
  }
  is_holding = false;
}

} // namespace troupe
