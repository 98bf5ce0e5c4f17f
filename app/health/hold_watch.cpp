#include "app/health/hold_watch.hpp"

#include "app/health/group_health.hpp"

namespace troupe::resp {

void hold_watch::note(service_state next) {
  next.refusals.add(service_.refusals);
  service_ = std::move(next);
}

std::vector<lasting_hold> hold_watch::step(const peer_state& peer, bool are_disks_full, instant now) {
  if (now - std::exchange(now_, now) > longest_gap) // The process was paused, and has observed nothing meanwhile.
    series_.clear();
  auto present = std::exchange(service_.refusals, {});
  present.add(service_.holds);
  present.add(hold_cause::effects, peer.has_too_many_effects);
  for (std::uint8_t number = 0; number < hold_causes::count; ++number)
    if (present.has(hold_cause{number}))
      extend(hold_cause{number});
  watch_applier(group_id{}, peer);
  if (service_.shards)
    watch_shards(*service_.shards);
  std::erase_if(series_, [&](const auto& each) {
    const auto cause = each.first.first;
    return now - each.second.last > gap_of(cause) || has_other_cause(cause, peer, are_disks_full);
  });

  std::vector<lasting_hold> longest;
  for (const auto& [key, seen] : series_) {
    const lasting_hold one{key.first, key.second, std::max(seen.last - seen.first, seen.at_least)};
    if (one.lasted < counts_after)
      continue;
    if (longest.empty() || longest.back().cause != one.cause)
      longest.push_back(one);
    else if (one.lasted > longest.back().lasted)
      longest.back() = one;
  }
  return longest;
}

hold_watch::series& hold_watch::extend(hold_cause cause, std::uint64_t subject) {
  auto& seen = series_.try_emplace({cause, subject}, series{now_, now_}).first->second;
  seen.last = now_;
  return seen;
}

// A busy applier always trails the commit index. So only the wait of one entry counts.
void hold_watch::watch_applier(group_id group, const peer_state& replica) {
  auto& seen = extend(hold_cause::unapplied, group.value());
  if (replica.applied >= seen.awaited)
    seen = {now_, now_, replica.commit};
  seen.at_least = replica.apply_wait;
}

void hold_watch::watch_shards(const sharding::shard_view& view) {
  for (const auto& [group, replica] : view.replicas)
    watch_applier(group, replica);
  for (const auto shard : view.unserved)
    if (view.connected.contains(live_leader_of(view, awaited_group(view, shard))))
      extend(hold_cause::unserved, shard);
}

// Status names the other cause. Forgetting its symptoms also keeps them from outlasting it.
bool hold_watch::has_other_cause(hold_cause cause, const peer_state& peer, bool are_disks_full) const {
  const auto& shards = service_.shards;
  const bool has_long_script = service_.holds.has(hold_cause::script);
  switch (cause) {
  case hold_cause::unapplied:
  case hold_cause::script_queue: return has_long_script;
  case hold_cause::memory: return service_.is_memory_full || (shards && !shards->full.empty());
  case hold_cause::leader_queue:
  case hold_cause::node_queue:
  case hold_cause::timeout:
    return has_long_script || are_disks_full || peer.leader == nobody
        || (shards && (down_shards(*shards) > 0 || !shards->full_disks.empty()));
  default: return false;
  }
}

duration hold_watch::gap_of(hold_cause cause) const {
  if (cause == hold_cause::timeout)
    return longest_gap + service_.client_deadline;
  return cause >= hold_cause::leader_queue ? longest_gap : duration{};
}

} // namespace troupe::resp
