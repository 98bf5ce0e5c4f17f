#include "stage/cluster/faults.hpp"

#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

stage_faults::stage_faults(stage_world& world) : world_{world}, runtime_{world.runtime()}, nodes_(world.nodes()) {}

void stage_faults::follow(const fault_plan& plan) {
  for (const auto& f : plan)
    runtime_.after(f.at, [this, f, epoch = epoch_] {
      if (epoch == epoch_)
        strike(f);
    });
}

void stage_faults::strike(const fault& f) {
  if ((f.what != fault_kind::crash && f.what != fault_kind::kill) || f.amount == 0)
    return befall(f);
  runtime_.after_steps(f.amount, [this, f, epoch = epoch_] {
    if (epoch != epoch_)
      return;
    world_.marks().hit(sometimes::crash_between_messages);
    befall(f);
  });
}

void stage_faults::befall(const fault& f) {
  const auto number = ++last_number_;
  present_.emplace(number, f);
  begin_fault(f);
  if (f.lasts == for_good)
    return;
  runtime_.after(f.lasts, [this, f, number, epoch = epoch_] {
    if (present_.erase(number) > 0 && epoch == epoch_)
      end_fault(f);
  });
}

void stage_faults::end(const std::function<bool(const fault&)>& which) {
  std::vector<fault> over;
  for (const auto& [number, f] : present_)
    if (which(f))
      over.push_back(f);
  std::erase_if(present_, [&](const auto& each) { return which(each.second); });
  for (const auto& f : over) {
    if (auto* event = world_.note(trace_event::kind::strikes, f.node, [&] { return describe(f) + " is over"; }))
      event->fault = f.what;
    end_fault(f);
  }
}

// -- ways ------------------------------------------------------------------------------------------------------------

void stage_faults::cut(peer_id from, peer_id to, bool is_cut) {
  auto& count = cuts_[{from, to}];
  count += is_cut ? 1 : -1;
  world_.network().cut(from, to, count > 0);
}

void stage_faults::cut(const fault& f, bool is_cut) {
  if (f.what == fault_kind::cut)
    return cut(f.node, f.other, is_cut);
  const auto side = f.what == fault_kind::split ? f.side : std::vector{f.node};
  for (const auto one : side)
    for (const auto other : world_.ids())
      if (exists(one) && std::ranges::find(side, other) == side.end()) {
        cut(one, other, is_cut);
        cut(other, one, is_cut);
      }
}

// -- processes -------------------------------------------------------------------------------------------------------

void stage_faults::go_down(peer_id id) {
  ++of(id).downs;
  world_.crash(id);
}

void stage_faults::go_down_killed(peer_id id) {
  ++of(id).downs;
  world_.kill(id);
}

void stage_faults::come_up(peer_id id) {
  if (of(id).downs > 0 && --of(id).downs == 0)
    world_.start(id);
}

void stage_faults::come_up_after(duration delay, peer_id id) {
  runtime_.after(delay, [this, id, epoch = epoch_] {
    if (epoch == epoch_)
      come_up(id);
  });
}

void stage_faults::welcome(peer_id id) {
  if (at(id).pauses > 0)
    runtime_.hold_all_of(id);
  hold_slow_actor(id);
}

void stage_faults::hold_slow_actor(peer_id id) {
  auto& slow = of(id).slow_actor;
  if (at(id).slow_applies == 0 || slow || !world_.is_alive(id))
    return;
  slow = world_.is_sharded() ? runtime_.any_waiting_actor(id)
                             : caf::actor_cast<caf::strong_actor_ptr>(world_.node(id).applier());
  if (slow)
    runtime_.hold(slow);
  else
    runtime_.after_steps(1, [this, id] { hold_slow_actor(id); });
}

void stage_faults::release_slow_actor(peer_id id) {
  const auto slow = std::exchange(of(id).slow_actor, nullptr);
  if (slow)
    runtime_.release(slow);
  if (slow && world_.is_sharded())
    of(id).held_up_until = runtime_.now();
}

void stage_faults::spend_on_command() {
  const auto id = runtime_.player();
  runtime_.spend(command_cost_ + (id != nobody ? std::exchange(of(id).command_delay, {}) : duration::zero()));
}

void stage_faults::wake(peer_id id) {
  of(id).pauses = of(id).slow_applies = 0;
  of(id).hit_until = runtime_.now();
  runtime_.release_all_of(id);
  release_slow_actor(id);
}

// It is in the middle of a message, so its end is for later.
void stage_faults::node_ends_itself(peer_id id, const std::string& why) {
  runtime_.after(duration::zero(), [this, id, life = world_.life(id), why] {
    if (world_.life(id) != life || !world_.is_alive(id))
      return;
    if (at(id).failed_in != life)
      return runtime_.judge().fail("node " + text(id) + " ended itself: " + why);
    // A disk that failed once is not asked again.
    world_.marks().hit(sometimes::sync_failed);
    world_.note(trace_event::kind::strikes, id, [&] { return "ends itself: " + why; });
    of(id).has_ended = true;
    if (world_.is_sharded())
      go_down_killed(id);
    else
      go_down(id);
  });
}

instant stage_faults::calm_since(peer_id id) const {
  const auto& own = at(id);
  const bool is_hit =
      own.pauses + own.slow_applies + own.stalls + own.fills > 0 || world_.node(id).valve().extra > duration::zero();
  return is_hit || !world_.is_alive(id) ? instant::max() : std::max(own.hit_until, world_.started_at(id));
}

// -- each kind -------------------------------------------------------------------------------------------------------

void stage_faults::begin_fault(const fault& f) {
  if (!exists(f.node) || !exists(f.other))
    return;
  if (auto* event = world_.note(trace_event::kind::strikes, f.node, [&] { return describe(f); }))
    event->fault = f.what;
  const auto id = f.node;
  switch (f.what) {
  case fault_kind::crash: go_down(id); break;
  case fault_kind::kill: go_down_killed(id); break;
  case fault_kind::pause:
    if (++of(id).pauses == 1) {
      of(id).paused_at = runtime_.now();
      runtime_.hold_all_of(id);
    }
    break;
  case fault_kind::cut:
  case fault_kind::isolate:
  case fault_kind::split: cut(f, true); break;
  case fault_kind::network:
    ++bad_networks_;
    world_.network().set_quality(f.quality);
    break;
  case fault_kind::way: world_.network().set_quality(id, f.other, f.quality); break;
  case fault_kind::reset: world_.links().reset(id); break;
  case fault_kind::stall:
    if (world_.leader() == id)
      world_.marks().hit(sometimes::stalled_leader);
    ++of(id).stalls;
    world_.node(id).valve().stalled = true;
    break;
  case fault_kind::fail_sync:
    if (++of(id).failing_syncs == 1)
      world_.node(id).valve().break_sync = [this, id](bool fails) {
        world_.files(id).fail_sync(fails);
        of(id).failed_in = fails ? world_.life(id) : 0;
      };
    break;
  case fault_kind::slow_disk: world_.node(id).valve().extra = std::chrono::microseconds{f.amount}; break;
  case fault_kind::fill:
    ++of(id).fills;
    world_.files(id).limit_to(f.amount);
    break;
  case fault_kind::lie: world_.damage().begin_lying(id); break;
  case fault_kind::rot: world_.damage().rot(id); break;
  case fault_kind::wipe: world_.damage().wipe(id); break;
  case fault_kind::back_up: world_.damage().back_up(id); break;
  case fault_kind::put_back: world_.damage().put_back(id); break;
  case fault_kind::slow_apply:
    ++of(id).slow_applies;
    hold_slow_actor(id);
    break;
  case fault_kind::remove:
  case fault_kind::replace:
  case fault_kind::transfer:
  case fault_kind::restore: world_.members().begin_change(f); break;
  case fault_kind::raise: world_.levels().request(id); break;
  case fault_kind::downgrade:
    ++of(id).downgrades;
    go_down_killed(id);
    come_up(id);
    break;
  case fault_kind::clock: of(id).clock_ahead += f.ahead; break;
  }
}

void stage_faults::end_fault(const fault& f) {
  if (!exists(f.node) || !exists(f.other))
    return;
  const auto id = f.node;
  const auto is_last = [&](unsigned& count) {
    of(id).hit_until = runtime_.now();
    return count > 0 && --count == 0;
  };
  switch (f.what) {
  case fault_kind::crash:
  case fault_kind::kill:
  case fault_kind::rot:
  case fault_kind::wipe:
  case fault_kind::put_back: come_up(id); break;
  case fault_kind::pause:
    if (!is_last(of(id).pauses))
      break;
    if (world_.group(no_group).is_deposed(id))
      world_.marks().hit(sometimes::leader_paused_past_its_term);
    of(id).held_up_until = runtime_.now();
    of(id).paused_for += runtime_.now() - at(id).paused_at;
    runtime_.release_all_of(id);
    break;
  case fault_kind::cut:
  case fault_kind::isolate:
  case fault_kind::split: cut(f, false); break;
  case fault_kind::network:
    if (bad_networks_ > 0 && --bad_networks_ == 0)
      world_.network().set_quality(way_quality{});
    break;
  case fault_kind::way: world_.network().set_quality(id, f.other, way_quality{}); break;
  case fault_kind::stall:
    if (is_last(of(id).stalls)) {
      world_.node(id).valve().open();
      of(id).held_up_until = runtime_.now();
    }
    break;
  case fault_kind::fail_sync:
    if (!is_last(of(id).failing_syncs))
      break;
    world_.node(id).valve().break_sync = nullptr;
    if (at(id).failed_in == world_.life(id) && world_.is_alive(id))
      runtime_.judge().fail("node " + text(id) + " goes on after a sync of its disk has failed");
    if (std::exchange(of(id).has_ended, false))
      come_up(id);
    break;
  case fault_kind::slow_disk:
    world_.node(id).valve().extra = {};
    of(id).hit_until = runtime_.now();
    break;
  case fault_kind::fill:
    if (is_last(of(id).fills))
      world_.files(id).limit_to(std::nullopt);
    break;
  case fault_kind::lie: world_.damage().end_lying(id); break;
  case fault_kind::remove: world_.members().end_removal(id); break;
  case fault_kind::downgrade:
    if (is_last(of(id).downgrades)) {
      go_down_killed(id);
      come_up(id);
    }
    break;
  case fault_kind::raise:
  case fault_kind::replace:
  case fault_kind::transfer:
  case fault_kind::restore:
  case fault_kind::reset:
  case fault_kind::back_up: break;
  case fault_kind::slow_apply:
    if (is_last(of(id).slow_applies))
      release_slow_actor(id);
    break;
  case fault_kind::clock: of(id).clock_ahead -= f.ahead; break;
  }
}

void stage_faults::heal(const std::set<peer_id>& core) {
  ++epoch_; // Faults that were to end later are over, or not, by decree.
  present_.clear();
  auto& network = world_.network();
  network.set_quality(way_quality{});
  const auto set_cut = [&](peer_id from, peer_id to, bool is_cut) {
    cuts_[{from, to}] = is_cut ? 1 : 0;
    network.cut(from, to, is_cut);
  };
  for (const auto one : core)
    for (const auto other : core)
      if (one != other) {
        set_cut(one, other, false);
        network.renew_if_stuck(one, other, world_.slowest_timeout());
      }
  // Of the rest each is cut off, or can be heard only, or can hear only: who hears nobody must not lead (E8). Or its
  // process is killed: that it is dead must matter to nobody who follows another.
  for (const auto other : world_.ids()) {
    if (core.contains(other))
      continue;
    const auto way = world_.chance().below(4);
    for (const auto one : core) {
      set_cut(other, one, way == 0 || way == 2);
      set_cut(one, other, way == 0 || way == 1);
    }
    if (way == 3)
      go_down_killed(other);
  }
  for (const auto id : core) {
    auto& own = of(id);
    if (std::exchange(own.downgrades, 0) > 0)
      world_.crash(id);
    if (own.stalls + own.pauses > 0)
      own.held_up_until = runtime_.now();
    own.stalls = own.fills = own.downs = own.failing_syncs = 0;
    own.has_ended = false;
    wake(id);
    world_.files(id).limit_to(std::nullopt);
    auto& valve = world_.node(id).valve();
    valve.break_sync = nullptr;
    valve.extra = {};
    valve.open();
    world_.start(id);
  }
}

} // namespace troupe
