#include "actors/peer/policies/member_clocks.hpp"

#include "actors/peer/quorum.hpp"

#include <algorithm>
#include <cstdlib>
#include <limits>

namespace troupe {

void member_clocks::note(peer_id id, std::int64_t wall, instant asked_at, instant now) {
  const clock_range range{wall - microseconds_at(now), wall - microseconds_at(asked_at)};
  readings_[id] = {wall != 0 ? std::optional{range} : std::nullopt, now};
}

const member_clocks::reading* member_clocks::find(peer_id id, instant now) const {
  const auto found = readings_.find(id);
  return found != readings_.end() && now - found->second.at <= max_age_ ? &found->second : nullptr;
}

std::optional<clock_range> member_clocks::of(peer_id id, instant now) const {
  const auto* found = id == self_ ? nullptr : find(id, now);
  const auto range = id == self_ ? std::optional{own_} : found != nullptr ? found->range : std::nullopt;
  return range ? std::optional{clock_range{range->least + shift_, range->most + shift_}} : std::nullopt;
}

bool member_clocks::has_only_own(instant now) const {
  const auto has_replied = [&](const auto& each) { return find(each.first, now) != nullptr; };
  const auto has_clock = [&](const auto& each) { return of(each.first, now).has_value(); };
  return std::ranges::none_of(readings_, has_clock) && std::ranges::any_of(readings_, has_replied);
}

std::optional<clock_range> member_clocks::agreed(const configuration& members, instant now) const {
  if (has_only_own(now))
    return of(self_, now);
  const auto has_quorum = [&](peer_id anchor) {
    const auto centre = of(anchor, now);
    return centre && is_quorum(members, [&](peer_id id) {
             const auto its = of(id, now);
             return its && std::abs(its->ahead_of(*centre)) <= clock_tolerance;
           });
  };
  if (!has_quorum(self_) && std::ranges::none_of(readings_, [&](const auto& each) { return has_quorum(each.first); }))
    return std::nullopt;
  constexpr auto any = std::numeric_limits<std::int64_t>::max();
  const auto range_of = [&](peer_id id) { return of(id, now).value_or(clock_range{-any, any}); };
  return clock_range{quorum_value(members, [&](peer_id id) { return range_of(id).least; }),
                     -quorum_value(members, [&](peer_id id) { return -range_of(id).most; })};
}

std::optional<std::int64_t> member_clocks::reached(const configuration& members, instant now) const {
  constexpr auto unknown = std::numeric_limits<std::int64_t>::min();
  const auto time = quorum_value(members, [&](peer_id id) { return of(id, now).value_or(clock_range{unknown}).least; });
  return time != unknown ? std::optional{time} : std::nullopt;
}

bool member_clocks::is_complete(const configuration& members, instant now) const {
  return std::ranges::all_of(
      members.members(), [&](peer_id id) { return id == self_ || !members.is_voter(id) || find(id, now) != nullptr; });
}

} // namespace troupe
