// Effects and timers in a run. All nodes' couriers deliver to one receiver, which fails now and then. See world.hpp.
#include "actors/port/courier.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

namespace troupe {

namespace {

caf::behavior play_effect_receiver(const std::function<bool(const effect&)>& receive) {
  return {[receive](const effect& one) -> caf::result<void> {
    if (receive(one))
      return caf::unit;
    return caf::make_error(caf::sec::runtime_error);
  }};
}

} // namespace

void stage_world::watch_agendas() {
  ledger_.on_agenda = [this](peer_id node, const command& what, unsigned earlier, const agenda& after) {
    const bool is_first = agendas_.applies(node, what, earlier, after, runtime_.now());
    if (!what.is_timer)
      return;
    note(
        trace_event::kind::applies, node, [&] { return "a timer before index " + text(what.index); }, what.term);
    if (is_first)
      workload_->timer_fired(what);
    if (auto trouble = workload_->trouble())
      runtime_.judge().fail(*std::move(trouble));
  };
  ledger_.on_timed_query = [this](peer_id node, const agenda& its_agenda, instant asked_at) {
    if (leaders_.empty())
      return;
    if (const auto [term, id] = *leaders_.rbegin(); id == node && led_in_.at(term) == at(id).life)
      agendas_.answers(node, its_agenda, asked_at, term);
  };
}

void stage_world::start_courier(peer_id id) {
  if (!has_agenda_)
    return;
  if (!effect_receiver_) {
    effect_receiver_ = runtime_.system().spawn(
        play_effect_receiver, std::function{[this](const effect& one) { return receive_effect(one); }});
    runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(effect_receiver_));
  }
  const auto courier = spawn_courier(runtime_.system(), caf::actor_cast<governed_peer>(at(id).node->peer()),
                                     options_.knobs.peers.client_deadline);
  runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(courier), id);
  runtime_.tell(courier, effect_receiver{effect_receiver_});
}

bool stage_world::receive_effect(const effect& one) {
  agendas_.delivers(one);
  trace_.fold(one.id);
  workload_->effect_delivered(one);
  if (auto trouble = workload_->trouble())
    runtime_.judge().fail(*std::move(trouble));
  if (!is_receiver_healed_ && runtime_.now() >= receiver_down_until_ && chance_.chance(2))
    receiver_down_until_ = runtime_.now() + std::chrono::milliseconds{1 + chance_.below(2000)};
  if (runtime_.now() < receiver_down_until_)
    return false;
  agendas_.acknowledges(one);
  return true;
}

// L9: without any client, the receiver gets every effect, and the next timer fires unless it is far away.
void stage_world::demand_effects_and_timers(duration slowest) {
  if (!has_agenda_)
    return;
  const auto patience = 20 * slowest;
  const auto emitted = agendas_.emitted();
  if (!runtime_.run_until(runtime_.now() + patience, [&] { return agendas_.acknowledged() >= emitted; }))
    fail("L9: a healed quorum does not deliver effect " + text(agendas_.acknowledged() + 1));
  const auto due = agendas_.next_due();
  if (!due || *due - agendas_.last_time() > patience / std::chrono::microseconds{1})
    return;
  if (!runtime_.run_until(runtime_.now() + 2 * patience, [&] { return agendas_.next_due() != due; }))
    fail("L9: a healed quorum does not fire a timer that is due");
}

} // namespace troupe
