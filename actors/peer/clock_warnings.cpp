#include "actors/peer/clock_warnings.hpp"

#include "messages/features.hpp"

#include <utility>

namespace troupe {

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
  if (!std::exchange(was_ahead_, is_stuck) && is_stuck)
    lines.push_back(fact::of(fact::weight::warn, "event=log_time_ahead ms=", peer.clock.ahead() / 1000,
                             " why=\"keys with a fixed deadline expire that much too early; ",
                             "setting the time back needs feature level ",
                             peer.group == group_id{} ? feature::time_set_back : feature::shard_time_set_back,
                             ": see troupe upgrade finish\""));
  return lines;
}

} // namespace troupe
