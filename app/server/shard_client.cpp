#include "app/server/shard_client.hpp"

#include "app/kv/command.hpp"
#include "app/node/shard_status.hpp"
#include "app/server/clock_entries.hpp"
#include "messages/numbers.hpp"

namespace troupe::resp {

namespace {

constexpr std::int64_t milliseconds_between_ticks = clock_entries::between_entries.count();
constexpr std::int64_t milliseconds_after_refusal = 1000;

} // namespace

bool shard_client::leads(shard_id shard) const {
  const auto& view = node_.shards->view;
  return view && view->leader_of(view->groups[shard]).value() == node_.home.node;
}

bool shard_client::is_full(shard_id shard) const {
  const auto& view = *node_.shards->view;
  const auto group = view.map->groups.find(view.groups[shard]);
  return group != view.map->groups.end()
      && std::ranges::any_of(group->second.members, [&](const auto& each) { return view.full.contains(each.id); });
}

void shard_client::submit(shard_id shard, purpose why, std::string_view entry) {
  auto& outbox = node_.shards->outbox;
  outbox.begin() += entry;
  outbox.end({0, why}, shard, operation::command);
}

// -- news ------------------------------------------------------------------------------------------------------------

// A new leader knows neither a shard's mark nor its next deadline. So it writes the mark, and a tick reports the rest.
void shard_client::receive(const sharding::shard_news& news) {
  for (const auto shard : news.unsure)
    marked_.at(shard).reset();
  if (news.view) {
    node_.shards->view = news.view;
    update_slots();
  }
  for (shard_id shard = 0; (news.view || !news.unsure.empty()) && shard < shard_count; ++shard) {
    if (!leads(shard) || marked_[shard] == is_full(shard))
      continue;
    if (!marked_[shard])
      set_due(shard, node_.store_time);
    marked_[shard] = is_full(shard);
    std::string entry;
    kv::append_opcode(entry, kv::opcode::memory);
    kv::append_argument(entry, std::string(1, is_full(shard) ? '\1' : '\0'));
    submit(shard, upkeep, entry);
  }
}

void shard_client::update_slots() {
  auto& shards = *node_.shards;
  sharding::shard_view none;
  none.groups.resize(shard_count);
  shards.slots.update(peer_id{node_.home.node}, shards.view ? *shards.view : none,
                      node_.sentinel.cluster_addresses(node_.members));
}

void shard_client::receive(const commands::shard_changed& change) {
  for (const auto& each : change.waiters) {
    sharding::shard_notice notice{change.shard, peer_id{each.home.node}, {}};
    put_numbers(notice.bytes, each.home.node, each.home.start, each.client, each.number);
    out_.add(std::move(notice));
  }
  if (change.due != 0 && leads(change.shard))
    set_due(change.shard, change.due);
}

std::optional<commands::waiter_id> shard_client::waiter_in(std::string_view notice) {
  number_reader in{notice};
  commands::waiter_id waiter;
  in.take(waiter.home.node, waiter.home.start, waiter.client, waiter.number);
  return in.complete() ? std::optional{waiter} : std::nullopt;
}

// -- entries ---------------------------------------------------------------------------------------------------------

void shard_client::submit_departure(std::uint16_t shard, std::string_view entry) {
  submit(shard, departure, entry);
}

void shard_client::receive_own_outcome(const sharding::shard_outcomes::item& ended) {
  if (!ended.refused)
    return;
  if (ended.tag.sequence == upkeep)
    marked_.at(ended.shard).reset(); // The next view repeats the mark and the tick.
  if (ended.tag.sequence == departure) {
    refused_departures_.emplace_back(ended.shard, ended.content.view());
    wake_after(milliseconds_after_refusal);
  }
}

void shard_client::set_due(shard_id shard, std::int64_t unix_time) {
  auto& due = due_.try_emplace(shard, unix_time).first->second;
  due = std::min(due, unix_time);
  wake_after(due - node_.store_time);
}

void shard_client::wake_after(std::int64_t milliseconds) {
  const auto longest = clock_entries::longest_wait / std::chrono::milliseconds{1};
  const auto at =
      node_.now + std::chrono::milliseconds{std::clamp(milliseconds + 1, milliseconds_between_ticks, longest)};
  if (at < wakes_at_)
    timers_.set(timer_kind::shards, wakes_at_ = at);
}

void shard_client::submit_due_entries() {
  wakes_at_ = instant::max();
  for (const auto& [shard, entry] : std::exchange(refused_departures_, {}))
    submit(shard, departure, entry);
  for (const auto& [shard, due] : std::exchange(due_, {}))
    if (const auto tick = static_cast<char>(kv::opcode::tick); leads(shard) && due < node_.store_time)
      submit(shard, upkeep, {&tick, 1});
    else if (leads(shard))
      set_due(shard, due);
}

// -- memory ----------------------------------------------------------------------------------------------------------

void shard_client::check_memory(std::size_t input_bytes) {
  auto& shards = *node_.shards;
  timers_.cancel(timer_kind::shard_memory);
  memory_.allow(node_.settings.now().max_memory);
  if (memory_.most() == 0 && !shards.is_memory_full)
    return;
  const auto [all, took] = gauges_.memory_in_use(memory_.most());
  const auto not_counted = node_.log_window_bytes + log_windows_of(shards.view.get()) + input_bytes
      + node_.dropped.bytes() + (node_.replica ? node_.replica->upload_bytes() : 0);
  const auto used = all - std::min<std::uint64_t>(all, not_counted);
  if (const auto is_full = memory_.look(used, shards.is_memory_full)) {
    out_.add(sharding::room_changed{shards.is_memory_full = *is_full});
    out_.add(action::log{*is_full ? action::log::warn : action::log::info,
                         std::string{*is_full ? "event=memory_full" : "event=memory_has_room"}
                             + " used_bytes=" + std::to_string(used) + " max_bytes=" + std::to_string(memory_.most())});
  }
  timers_.set(timer_kind::shard_memory, node_.now + std::max<duration>(memory_watch::between_looks, 50 * took));
}

} // namespace troupe::resp
