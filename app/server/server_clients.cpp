// What clients may do to each other: CLIENT LIST, KILL and PAUSE, MONITOR; and the time that each may say nothing.
#include "app/protocol/integer.hpp"
#include "app/server/server.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// How often clients that say nothing are looked for, if there is a bound.
constexpr auto between_idle_looks = std::chrono::seconds{1};

} // namespace

/// In ascending order, so that the order of the map does not matter.
std::vector<std::uint64_t> server::ids_of(const client_filter& which) const {
  auto ids = std::vector<std::uint64_t>{};
  for (const auto& [id, one] : connections_) {
    const auto& who = one.core.about().who;
    if (which.fits({id, who.address, who.local_address, client_type::normal, one.core.about().as.user})
        && std::find(ending_.begin(), ending_.end(), id) == ending_.end())
      ids.push_back(id);
  }
  std::sort(ids.begin(), ids.end());
  return ids;
}

std::string server::client_list(const client_filter& which) const {
  auto text = std::string{};
  for (const auto id : ids_of(which))
    text += connections_.at(id).core.description();
  return text;
}

std::size_t server::end_clients(const client_filter& which, std::uint64_t asker) {
  auto ids = ids_of(which);
  std::erase(ids, asker);
  ending_.insert(ending_.end(), ids.begin(), ids.end());
  if (!ids.empty())
    return_soon();
  return ids.size();
}

void server::tell_monitors(std::string_view line) {
  for (auto& [id, one] : connections_)
    if (one.core.about().is_monitor && !one.leaving) {
      touch(id);
      one.core.overhear(line, one.replies.end());
    }
  return_soon();
}

bool server::pass_message(std::uint64_t id, std::string_view message) {
  auto* one = find(id);
  if (one == nullptr || one->leaving)
    return false;
  if (one->core.about().resp3) {
    touch(id);
    one->core.overhear(message, one->replies.end());
    return_soon();
  }
  return true;
}

/// Clients that cache hear what has changed.
void server::tell_changes(const commands::waiting_news& news) {
  const auto tell = [this](std::uint64_t id, const invalidation& what) { tell_invalidation(id, what); };
  if (news.is_new_state)
    records_.tracked->hear_of_loss(tell);
  else
    records_.tracked->hear(*news.keys, home(), tell);
}

void server::tell_invalidation(std::uint64_t id, const invalidation& what) {
  if (auto* one = touch(id))
    one->core.hear_invalidation(what, one->replies.end());
}

void server::pause_changed() {
  std::erase_if(alarms_, [](const auto& each) { return each.second == pause_alarm; });
  const auto& paused = records_.paused;
  for (const auto until : {paused.all_until, paused.writes_until})
    alarms_.emplace(std::max(until, now()), pause_alarm);
  ask_for_alarm();
}

void server::resume_all() {
  for (const auto id : ids_of({}))
    if (auto* one = touch(id))
      one->core.resume(one->replies.end());
}

void server::settings_changed() {
  emit(action::apply_settings{});
  if (records_.settings.now().max_memory != records_.memory.most())
    handle(event::watch_memory{});
  records_.tracked->limit_keys(
      static_cast<std::uint64_t>(strict_integer(records_.settings.value_of("tracking-table-max-keys")).value_or(0)));
  std::erase_if(alarms_, [](const auto& each) { return each.second == idle_alarm; });
  if (records_.settings.now().idle_time.count() == 0)
    return;
  alarms_.emplace(now() + between_idle_looks, idle_alarm);
  ask_for_alarm();
}

void server::end_idle() {
  const auto most = records_.settings.now().idle_time;
  if (most.count() == 0)
    return;
  for (const auto id : ids_of({})) {
    auto& one = connections_.at(id);
    const auto& core = one.core;
    if (!one.leaving && !core.is_waiting() && !core.about().is_monitor
        && now() - std::max(core.last_heard(), core.about().who.since) > most)
      part_from(one, "it said nothing for longer than the setting timeout allows");
  }
  alarms_.emplace(now() + between_idle_looks, idle_alarm);
}

void server::begin_step(instant now) {
  out_.actions.clear();
  out_.bytes.clear();
  if (out_.bytes.capacity() > 128 * outbox::piece_bytes)
    out_.bytes.shrink_to_fit();
  records_.present = now;
  if (records_.present - counted_at_ < std::chrono::seconds{1})
    return;
  counted_at_ = records_.present;
  const auto since = std::chrono::duration_cast<std::chrono::microseconds>(counted_at_.time_since_epoch());
  records_.statistics.look(static_cast<std::uint64_t>(since.count()));
}

} // namespace troupe::resp
