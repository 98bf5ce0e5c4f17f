#include "stage/cluster/levels.hpp"

#include "messages/features.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

constexpr auto levels_reported_every = std::chrono::milliseconds{50};

promise_keeper::behavior_type keep_promises(std::function<void(const store_promise&)> store) {
  return {[store = std::move(store)](const store_promise& m) { store(m); }};
}

} // namespace

stage_levels::stage_levels(stage_world& world)
    : world_{world}, checker_{world.runtime().judge()}, nodes_(world.nodes()) {}

// The keeper is not scheduled before its first message, so a run without promises does not depend on it.
level_parts stage_levels::at_start(peer_id id) {
  if (!promises_) {
    const std::function<void(const store_promise&)> store = [this](const store_promise& m) {
      for (const auto each : world_.ids())
        if (world_.is_alive(each) && world_.node(each).peer().address() == m.peer.address())
          store_promise_later(each, m.level);
    };
    promises_ = world_.runtime().system().spawn<caf::lazy_init>(keep_promises, store);
    world_.runtime().adopt(caf::actor_cast<caf::strong_actor_ptr>(promises_));
  }
  if (world_.program().newest()) {
    const auto supported = world_.program().choose(id, of(id).promised);
    return {{.own = {supported, world_.files(id).promised_level()}, .wanted = supported}, promises_};
  }
  const feature_level lowest = world_.is_sharded() ? feature::shards : 1;
  const bool is_downgraded = world_.faults().at(id).downgrades > 0 && of(id).promised <= lowest;
  const auto supported = is_downgraded ? lowest : world_.knobs().supported_level;
  return {{.own = {supported, world_.files(id).promised_level()},
           .wanted = std::min(supported, world_.knobs().wanted_level)},
          promises_};
}

void stage_levels::store_promise_later(peer_id id, feature_level level) {
  const auto delay = std::chrono::microseconds{1 + world_.chance().below(50'000)};
  world_.runtime().after(delay, [this, id, level, life = world_.life(id)] {
    if (!world_.is_alive(id) || world_.life(id) != life)
      return;
    const auto& faults = world_.faults().at(id);
    if (level < world_.identities().identity(id).levels.promised)
      return; // A higher promise has overtaken it.
    if (faults.stalls + faults.pauses > 0 || !world_.files(id).remember_promise(level))
      return store_promise_later(id, level);
    world_.note(trace_event::kind::writes, id, [&] { return "promises " + name_of_level(level, level_in(level)); });
    checker_.promised(world_.files(id).disk(), level);
    of(id).promised = std::max(of(id).promised, level);
    world_.identities().note_promise(id, level);
    world_.runtime().tell(world_.node(id).peer(), level_promised{level});
  });
}

std::shared_ptr<std::optional<level_outcome>> stage_levels::request(peer_id id) {
  begin_reports();
  if (!world_.is_alive(id))
    return std::make_shared<std::optional<level_outcome>>();
  return world_.runtime().post<level_outcome>(world_.node(id).peer(), want_level{world_.knobs().supported_level});
}

void stage_levels::begin_reports() {
  if (!std::exchange(is_reporting_, true))
    report();
}

void stage_levels::report() {
  world_.runtime().after(levels_reported_every, [this] { report(); });
  world_.identities().report_levels();
}

// The log does not name the founders' disks.
void stage_levels::check(peer_id id, const command& what) {
  const auto level = with_version(what.level, what.version);
  if (has_feature(level, feature::level_entries) && !checker_.has_seen(level))
    world_.marks().hit(sometimes::level_raised);
  const auto& members = world_.checker().committed_members_at(what.index);
  checker_.applies(id, what.index, level, members.version > 0 ? members : world_.members().founders());
}

} // namespace troupe
