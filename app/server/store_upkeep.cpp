#include "app/server/store_upkeep.hpp"

#include "app/kv/command.hpp"

#include <algorithm>

namespace troupe::resp {

void store_upkeep::submit(store_id store, operation_tag tag, std::string_view entry) {
  if (node_.has_peer)
    submissions_.add(store, operation::command, tag, entry);
}

void store_upkeep::set_leading(store_id store, bool leads) {
  auto& own = record_of(store);
  own.is_doubtful = own.is_doubtful || (store != root_store && !own.leads);
  own.leads = leads;
  wake_at(tick_time(own));
}

void store_upkeep::receive(const operation_outcome& ended) {
  auto& own = record_of(ended.store);
  if (ended.tag.client == own_tick && ended.refused) {
    set_due(ended.store, own.ticked_due);
  } else if (ended.tag.client == own_oom_flag) {
    const bool mark = ended.tag.sequence != 0;
    if (own.submitted_oom_flag == mark)
      own.submitted_oom_flag.reset();
    own.is_doubtful = own.is_doubtful || ended.refused;
    // Group 0's flag comes from the replica, which may have applied a later one.
    note_mark(ended.store, ended.refused || ended.store == root_store ? own.oom_flag : mark);
  } else if (ended.tag.client == own_departure && ended.refused) {
    if (refused_.empty())
      timers_.set(timer_kind::departure, node_.now + std::chrono::seconds{1});
    refused_.emplace_back(ended.store, ended.tag.sequence);
  } else if (ended.tag.client == own_departure) {
    departures_.erase({ended.store, ended.tag.sequence});
  }
}

// -- ticks -----------------------------------------------------------------------------------------------------------

// A leader keeps the earlier time. A shard's report may come from a lagging replica of the group that it has left.
void store_upkeep::set_due(store_id store, std::int64_t unix_time) {
  auto& own = record_of(store);
  if (!own.leads || own.due == 0 || (unix_time != 0 && unix_time < own.due))
    own.due = unix_time;
  wake_at(tick_time(own));
}

instant store_upkeep::tick_time(const record& of) const {
  constexpr std::int64_t longest_wait = 3'600'000; // A deadline may lie beyond the range of timers.
  if (!of.leads || of.due == 0)
    return instant::max();
  const auto left = of.due < node_.store_time ? 0 : std::min(of.due - node_.store_time, longest_wait) + 1;
  const auto at = node_.now + std::chrono::milliseconds{left};
  const bool has_backlog = of.ticked_due < of.due && of.due < of.ticked_at;
  return has_backlog ? at : std::max(at, next_round_);
}

void store_upkeep::wake_at(instant at) {
  if (at < wakes_at_)
    timers_.set(timer_kind::tick, wakes_at_ = at);
}

void store_upkeep::submit_ticks() {
  const auto tick = static_cast<char>(kv::opcode::tick);
  bool has_ticked = false;
  timers_.cancel(timer_kind::tick);
  wakes_at_ = instant::max();
  for (store_id place = 0; place <= shard_count; ++place) {
    const auto store = place < shard_count ? place : root_store;
    auto& own = record_of(store);
    if (const auto at = tick_time(own); at > node_.now) {
      wake_at(at);
      continue;
    }
    own.ticked_due = std::exchange(own.due, 0);
    own.ticked_at = node_.store_time;
    submit(store, {own_tick}, {&tick, 1});
    has_ticked = true;
  }
  if (has_ticked && next_round_ <= node_.now)
    next_round_ = node_.now + between_ticks;
}

// -- departed clients ------------------------------------------------------------------------------------------------

void store_upkeep::submit_departure(store_id store, std::uint64_t client, const std::string& entry) {
  submit(store, {own_departure, client}, departures_[{store, client}] = entry);
}

void store_upkeep::repeat_departures() {
  for (const auto& each : std::exchange(refused_, {}))
    submit(each.first, {own_departure, each.second}, departures_.at(each));
}

} // namespace troupe::resp
