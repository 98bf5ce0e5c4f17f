#include "actors/peer/policies/clock_warnings.hpp"

#include "messages/features.hpp"
#include "messages/terms.hpp"

#include <utility>

namespace troupe {

namespace {

// A data group's peer does not know the cluster's level.
std::string remedy_for_time_ahead(const raft_state& peer) {
  if (peer.group != group_id{})
    return terms().sets_time_back + " from feature level 3 on, once the group has a shard";
  if (has_feature(peer.levels.in_force, feature::time_set_back))
    return terms().sets_time_back;
  return terms().sets_time_back + " from feature level 2 on: " + terms().see_upgrade;
}

} // namespace

std::vector<fact> clock_warnings::step(const raft_state& peer, instant now) {
  std::vector<fact> lines;
  if (!peer.clock.has_wall())
    return lines;
  for (const auto id : peer.members().members()) {
    const auto error = peer.clock.error_of(id, now);
    if (error != 0 && off_.insert(id).second)
      lines.push_back(fact::of(fact::weight::warn, "event=clock_off node=", id, " ahead_ms=", error / 1000));
    const bool is_known = id == peer.self || peer.clock.clocks.of(id, now);
    if (error == 0 && off_.erase(id) > 0 && is_known)
      lines.push_back(fact::of(fact::weight::info, "event=clock_right node=", id));
  }
  const auto set_back = peer.counters.time_set_back - std::exchange(set_back_, peer.counters.time_set_back);
  if (set_back > 0)
    lines.push_back(fact::of(fact::weight::warn, "event=time_set_back ms=", set_back / 1000,
                             " why=\"log time was ahead of a majority's clocks; keys keep their deadlines, so those "
                             "written meanwhile live that much longer\""));
  const bool is_stuck = peer.clock.ahead() > 0 && !peer.clock.can_set_back();
  const auto remedy = is_stuck ? remedy_for_time_ahead(peer) : std::string{};
  if (std::exchange(remedy_, remedy) != remedy && is_stuck)
    lines.push_back(fact::of(fact::weight::warn, "event=log_time_ahead ms=", peer.clock.ahead() / 1000,
                             " why=\"log time is ahead of the clocks, so " + terms().early_deadlines + "; ", remedy,
                             "\""));
  return lines;
}

} // namespace troupe
