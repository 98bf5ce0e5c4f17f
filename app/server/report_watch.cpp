#include "app/server/report_watch.hpp"

#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/numbers.hpp"

namespace troupe::resp {

using commands::record_kind;

// -- wishes ----------------------------------------------------------------------------------------------------------

void report_watch::want_keys() {
  needed_at_ = node_.now;
  if (std::exchange(wishes_.wants_keys, true))
    return;
  without_keys_.set();
  change_wishes();
}

void report_watch::set_events(const commands::settings_changed& change) {
  wishes_.events_version = change.version;
  if (std::exchange(wishes_.events, change.settings.events) == change.settings.events)
    return;
  without_events_.set();
  is_changing_events_ = true;
  change_wishes();
}

void report_watch::change_wishes() {
  ++version_;
  unsent_.set();
  settles_at_ = node_.now + timeout;
}

void report_watch::submit_wishes() {
  const auto due = unsent_ & ~under_way_;
  if (due.none() || node_.now < retry_at_)
    return;
  if (!has_feature(node_.level, feature::shard_reports)) { // It lags after a restart.
    retry_at_ = node_.now + retry_pause;
    return;
  }
  wishes_.node = node_.home.node;
  const auto entry = commands::reports_entry(wishes_);
  for (store_id shard = 0; shard < shard_count; ++shard)
    if (due[shard])
      submissions_.add(shard, operation::command, {own_reports, version_}, entry);
  unsent_ &= ~due;
  under_way_ |= due;
}

void report_watch::receive(const operation_outcome& ended) {
  const auto shard = ended.store;
  under_way_.reset(shard);
  if (ended.refused) {
    unsent_.set(shard);
    retry_at_ = node_.now + retry_pause;
    return;
  }
  if (ended.tag.sequence != version_)
    return;
  // A repair may have set the shard back to before these wishes.
  if (ended.answer == ":1\r\n" && wishes_.wants_keys && !without_keys_[shard] && !without_events_[shard])
    note_gap();
  if (without_keys_[shard])
    lose_keys();
  if (without_events_[shard] && !is_changing_events_)
    next_.has_lost_events = true;
  without_keys_.reset(shard);
  without_events_.reset(shard);
}

// -- reports ---------------------------------------------------------------------------------------------------------

void report_watch::send(store_id store, const commands::shard_reported& report) {
  const commands::report_record record{report.kind, report.content};
  const shard_id shard = store == root_store ? sharding::shard_notice::from_node : store;
  out_.add(sharding::shard_notice{shard, peer_id{report.to}, encode(record), true});
}

void report_watch::receive(const sharding::shard_news& news) {
  const bool has_lost_leaders = news.view && !std::ranges::includes(unserved_, news.view->unserved);
  if (news.view)
    unserved_ = news.view->unserved;
  if (has_lost_leaders || !news.unsure.empty())
    note_gap();
  if (wishes_.wants_keys || wishes_.events != 0)
    for (const auto shard : news.unsure)
      unsent_.set(shard);
  for (std::string_view notice : news.notices)
    while (const auto record = commands::take_record(notice))
      receive(*record);
}

void report_watch::receive(const commands::report_record& record) {
  if (version_ == 0 && (record.kind == record_kind::keys || record.kind == record_kind::events))
    change_wishes(); // An earlier start of this node has asked for them.
  number_reader numbers{record.content};
  switch (record.kind) {
  case record_kind::keys: return commands::decode_changes(record.content, next_.changes);
  case record_kind::events:
    for (kv::command_reader parts{record.content}; const auto channel = parts.next();) {
      const auto payload = parts.next().value_or("");
      const auto key = channel->starts_with("__keyspace@") ? channel->substr(channel->find(':') + 1) : payload;
      const bool is_own = !has_feature(node_.coming_level(), feature::events_at_master)
          || node_.slots.master_of(shard_of(slot_of(key))).value() == node_.home.node;
      (is_own ? next_.events : next_.events_of_others).publish(channel_kind::plain, *channel, payload);
    }
    return;
  case record_kind::lost_events: next_.has_lost_events = true; return;
  case record_kind::fence:
    return out_.add(
        action::report_behind_stores{{numbers.next(), record_kind::fence_passed, std::string{numbers.rest()}}});
  case record_kind::fence_passed:
    if (numbers.next() == node_.home.start && numbers.next() == fence_ && open_leaders_ > 0)
      --open_leaders_;
  }
}

void report_watch::lose_keys() {
  if (TROUPE_MUTANT(ignores_report_gap))
    return;
  if (next_.changes.empty() || next_.changes.back().what != kv::key_event::all_changed)
    next_.changes.push_back({kv::key_event::all_changed});
}

void report_watch::note_gap() {
  lose_keys();
  next_.has_lost_events = next_.has_lost_events || wishes_.events != 0;
}

// -- waiting clients -------------------------------------------------------------------------------------------------

/// One fence is under way at a time. The clients that come meanwhile share the next.
void report_watch::advance_fence() {
  if (!waiters_.empty() && open_leaders_ > 0 && node_.now < fence_ends_at_)
    return;
  if (std::exchange(open_leaders_, 0) > 0)
    lose_keys();
  next_.released = std::exchange(waiters_, {});
  if (next_waiters_.empty() || !node_.shards->is_tracking)
    return;
  std::set<peer_id> leaders{peer_id{node_.home.node}};
  if (const auto& view = node_.shards->view)
    for (const auto& [group, known] : view->leaders)
      if (view->connected.contains(known.leader))
        leaders.insert(known.leader);
  std::string content;
  put_numbers(content, node_.home.node, node_.home.start, ++fence_);
  for (const auto each : leaders)
    send(root_store, {each.value(), record_kind::fence, content});
  open_leaders_ = leaders.size();
  fence_ends_at_ = node_.now + timeout;
  waiters_.swap(next_waiters_);
}

report_watch::delivery report_watch::advance() {
  if (node_.tracked->clients() > 0)
    needed_at_ = node_.now;
  if (wishes_.wants_keys && node_.now >= needed_at_ + idle_span && next_waiters_.empty()) {
    wishes_.wants_keys = node_.shards->is_tracking = false;
    change_wishes();
  }
  submit_wishes();
  if (settles_at_ && ((unsent_ | under_way_).none() || node_.now >= *settles_at_)) {
    settles_at_.reset();
    is_changing_events_ = false;
    node_.shards->is_tracking = wishes_.wants_keys;
  }
  advance_fence();
  const auto never = instant::max();
  const auto due =
      std::min({settles_at_.value_or(never), (unsent_ & ~under_way_).any() ? retry_at_ : never,
                waiters_.empty() ? never : fence_ends_at_, wishes_.wants_keys ? node_.now + idle_span : never});
  due == never ? timers_.cancel(timer_kind::reports) : timers_.set(timer_kind::reports, due);
  return std::exchange(next_, {});
}

} // namespace troupe::resp
