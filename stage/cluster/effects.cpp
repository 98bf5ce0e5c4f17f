#include "stage/cluster/effects.hpp"

#include "actors/port/courier.hpp"
#include "actors/port/effect_relay.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <memory>

namespace troupe {

namespace {

caf::behavior play_effect_receiver(const std::function<bool(const effect&)>& receive) {
  return {[receive](const effect& one) -> caf::result<void> {
    if (receive(one))
      return caf::unit;
    return caf::make_error(caf::sec::runtime_error);
  }};
}

/// `receive` returns whether the reply is to be late.
caf::behavior play_effect_watcher(caf::event_based_actor* self, const std::function<bool(const effect&)>& receive,
                                  const std::function<void(std::uint64_t)>& miss) {
  const auto late = std::make_shared<caf::response_promise>();
  return {[self, receive, late](const effect& one) -> caf::result<void> {
            if (!receive(one))
              return caf::unit;
            *late = self->make_response_promise();
            self->delayed_send(self, std::chrono::milliseconds{500}, caf::tick_atom_v);
            return caf::delegated<void>{};
          },
          [miss](std::uint64_t up_to, effects_missed) { miss(up_to); },
          [late](caf::tick_atom) { std::exchange(*late, {}).deliver(caf::unit); }};
}

} // namespace

stage_effects::stage_effects(stage_world& world) : world_{world}, checker_{world.runtime().judge()} {
  world.ledger().on_agenda = [this](peer_id node, const command& what, unsigned earlier, const agenda& after) {
    const bool is_first = checker_.applies(node, what, earlier, after, world_.runtime().now());
    if (is_first)
      world_.ports().note_monitors(after.monitors());
    if (!what.is_timer)
      return;
    world_.note(
        trace_event::kind::applies, node, [&] { return "a timer before index " + text(what.index); }, what.term);
    if (is_first)
      world_.asked().timer_fired(what);
    check_workload();
  };
  world.ledger().on_timed_query = [this](peer_id node, const agenda& its_agenda, instant asked_at) {
    const auto& root = world_.group(no_group);
    if (root.has_risen(node, root.last_term()))
      checker_.answers(node, its_agenda, asked_at, root.last_term());
  };
}

void stage_effects::check_workload() {
  if (auto trouble = world_.asked().trouble())
    world_.runtime().judge().fail(*std::move(trouble));
}

void stage_effects::start_courier(peer_id id) {
  if (!has_agenda_)
    return;
  auto& runtime = world_.runtime();
  if (!receiver_) {
    receiver_ =
        runtime.system().spawn(play_effect_receiver, std::function{[this](const effect& one) { return receive(one); }});
    runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(receiver_));
  }
  const auto courier = spawn_courier(runtime.system(), caf::actor_cast<governed_peer>(world_.node(id).peer()),
                                     world_.knobs().peers.client_deadline);
  runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(courier), id);
  runtime.tell(courier, effect_receiver{receiver_});
  start_watcher(id);
}

// Every other node has a queue so small that a stall fills it.
void stage_effects::start_watcher(peer_id id) {
  auto& runtime = world_.runtime();
  const std::function on_effect = [this, id](const effect& one) {
    checker_.watches(id, one);
    return !is_healed_ && one.id % 97 == id.value();
  };
  const std::function on_notice = [this, id](std::uint64_t up_to) { checker_.misses(id, up_to); };
  checker_.begins_watch(id);
  const auto watcher = runtime.system().spawn(play_effect_watcher, on_effect, on_notice);
  runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(watcher), id);
  const auto relay = spawn_effect_relay(runtime.system(), caf::actor_cast<governed_peer>(world_.node(id).peer()),
                                        id.value() % 2 == 0 ? 512 : world_.knobs().peers.effect_bytes);
  runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(relay), id);
  runtime.tell(relay, effect_receiver{watcher});
}

bool stage_effects::receive(const effect& one) {
  checker_.delivers(one);
  world_.trace().fold(one.id);
  world_.asked().effect_delivered(one);
  check_workload();
  const auto now = world_.runtime().now();
  if (!is_healed_ && now >= receiver_down_until_ && world_.chance().chance(2))
    receiver_down_until_ = now + std::chrono::milliseconds{1 + world_.chance().below(2000)};
  if (now < receiver_down_until_)
    return false;
  checker_.acknowledges(one);
  return true;
}

void stage_effects::heal() {
  is_healed_ = true;
  receiver_down_until_ = {};
}

void stage_effects::demand_all(const std::set<peer_id>& healed) {
  if (!has_agenda_)
    return;
  auto& runtime = world_.runtime();
  const auto timeout = 20 * world_.slowest_timeout();
  const auto emitted = checker_.emitted();
  if (!runtime.run_until(runtime.now() + timeout, [&] { return checker_.acknowledged() >= emitted; }))
    throw story_failed{"L9: a healed quorum does not deliver effect " + text(checker_.acknowledged() + 1)};
  for (const auto id : healed)
    if (!runtime.run_until(runtime.now() + timeout, [&] { return checker_.watched(id) >= emitted; }))
      throw story_failed{"L9: the watcher of node " + text(id) + " never gets effect " + text(emitted)};
  const auto due = checker_.next_due();
  if (!due || *due - checker_.last_time() > timeout / std::chrono::microseconds{1})
    return;
  if (!runtime.run_until(runtime.now() + 2 * timeout, [&] { return checker_.next_due() != due; }))
    throw story_failed{"L9: a healed quorum does not fire a timer that is due"};
}

} // namespace troupe
