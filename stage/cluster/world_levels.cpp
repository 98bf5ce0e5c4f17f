// The operator who raises the feature level, and what links and disks do for it. See world.hpp.
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

namespace troupe {

namespace {

constexpr auto levels_reported_every = std::chrono::milliseconds{50};

promise_keeper::behavior_type keep_promises(std::function<void(const store_promise&)> store) {
  return {[store = std::move(store)](const store_promise& m) { store(m); }};
}

} // namespace

// The keeper is not scheduled before its first message, so a run without promises does not depend on it.
level_parts stage_world::levels_at_start(peer_id id) {
  auto& node = at(id);
  if (!promises_) {
    const std::function<void(const store_promise&)> store = [this](const store_promise& m) {
      for (const auto each : ids())
        if (is_alive(each) && at(each).node->peer().address() == m.peer.address())
          store_promise_later(each, m.level);
    };
    promises_ = runtime_.system().spawn<caf::lazy_init>(keep_promises, store);
    runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(promises_));
  }
  node.level_reports.clear();
  const auto supported = node.downgrades > 0 && !node.has_promised ? 1 : highest_feature_level;
  return {{.own = {supported, node.disk->promised_level()}}, promises_};
}

void stage_world::store_promise_later(peer_id id, feature_level level) {
  runtime_.after(std::chrono::microseconds{1 + chance_.below(50'000)}, [this, id, level, life = at(id).life] {
    auto& node = at(id);
    if (!is_alive(id) || node.life != life)
      return;
    if (node.stalls + node.pauses > 0 || !node.disk->remember_promise(level))
      return store_promise_later(id, level);
    note(trace_event::kind::writes, id, [&] { return "promises feature level " + text(level); });
    levels_.promised(node.disk->disk(), level);
    node.has_promised = true;
    node.identity->levels.promised = level;
    runtime_.tell(node.node->peer(), level_promised{level});
  });
}

std::shared_ptr<std::optional<level_outcome>> stage_world::request_level(peer_id id) {
  if (!std::exchange(are_levels_reported_, true))
    report_levels();
  if (!is_alive(id))
    return std::make_shared<std::optional<level_outcome>>();
  return runtime_.post<level_outcome>(at(id).node->peer(), want_level{highest_feature_level});
}

void stage_world::report_levels() {
  runtime_.after(levels_reported_every, [this] { report_levels(); });
  for (const auto to : ids())
    for (const auto from : ids())
      if (from != to && is_alive(to) && at(to).pauses == 0)
        report_levels(from, to);
}

// A joining node accepts the members, which do not accept it yet. It gets their levels, and is not connected.
void stage_world::report_levels(peer_id from, peer_id to) {
  auto& reports = at(to).level_reports;
  const auto last = reports.find(from);
  const bool is_reached = is_alive(from) && at(from).pauses == 0 && !network_.is_cut(from, to)
      && !network_.is_cut(to, from) && at(to).book.contains(from) && believes(from, to);
  if (!is_reached && last == reports.end())
    return;
  const auto next = is_reached
      ? level_report{from, at(from).identity->disk, at(from).identity->levels, believes(to, from)}
      : level_report{from, last->second.disk, last->second.levels, false};
  if (last != reports.end() && last->second.disk == next.disk && last->second.levels == next.levels
      && last->second.is_connected == next.is_connected)
    return;
  runtime_.tell(at(to).node->peer(), reports[from] = next);
}

void stage_world::restart_killed(peer_id id) {
  go_down_killed(id);
  come_up(id);
}

// Only the world knows the founders' disks.
void stage_world::check_level(peer_id id, const command& what) {
  if (what.level > 1 && !levels_.has_seen(what.level))
    marks_.hit(sometimes::level_raised);
  const auto& members = checker_.committed_members_at(what.index);
  levels_.applies(id, what.index, what.level, members.version > 0 ? members : committed_members_[0]);
}

} // namespace troupe
