#include "app/server/timers.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

void timers::set(timer_kind kind, instant at) {
  if (single_[static_cast<std::size_t>(kind)] == at)
    return;
  cancel(kind);
  single_[static_cast<std::size_t>(kind)] = at;
  add({at, kind});
}

void timers::cancel(timer_kind kind) {
  if (const auto at = std::exchange(single_[static_cast<std::size_t>(kind)], std::nullopt))
    remove({*at, kind});
}

void timers::add(const timer& one) {
  all_.insert(one);
  has_changed_ = true;
}

std::optional<timers::timer> timers::pop_due(instant now) {
  wake_ups_.erase(wake_ups_.begin(), wake_ups_.upper_bound(now));
  has_changed_ = true;
  if (all_.empty() || all_.begin()->at > now)
    return std::nullopt;
  const auto due = all_.extract(all_.begin()).value();
  single_[static_cast<std::size_t>(due.kind)].reset();
  return due;
}

std::optional<action::set_timer> timers::choose_wake_up(instant now) {
  has_changed_ = false;
  const auto next = std::ranges::find_if(all_, [](const timer& each) { return each.kind != timer_kind::memory; });
  if (next == all_.end() || (!wake_ups_.empty() && *wake_ups_.begin() <= next->at))
    return std::nullopt;
  wake_ups_.insert(next->at);
  return action::set_timer{{server_due::alarm}, std::max(next->at - now, duration::zero())};
}

} // namespace troupe::resp
