#include "app/server/server.hpp"

#include "app/node/client_reports.hpp"
#include "app/node/process_memory.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/script_report.hpp"
#include "app/store/shard_store.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

constexpr std::string_view too_much_input =
    "BUSY too much input of all clients is waiting; what follows was not carried out, try again later";

} // namespace

// -- steps -----------------------------------------------------------------------------------------------------------

void server::begin_step(instant now) {
  out_.actions.clear();
  out_.bytes.clear();
  if (out_.bytes.capacity() > 128 * outbox::piece_bytes)
    out_.bytes.shrink_to_fit();
  node_.now = now;
  submissions_.set_time(now);
  node_.unix_microseconds = gauges_.unix_microseconds();
  node_.store_time = node_.store_clock.time(node_.unix_microseconds, now);
  node_.access.expire(now, node_.members.members.size() > 1);
  if (now - rate_counted_at_ < std::chrono::seconds{1})
    return;
  rate_counted_at_ = now;
  node_.statistics.look(static_cast<std::uint64_t>(now.time_since_epoch() / std::chrono::microseconds{1}));
}

void server::end_step() {
  if (clients_.excess_input_holder() != nullptr)
    limit_input();
  while (clients_.has_evicted() || clients_.has_departures()) {
    clients_.close_evicted();
    for (auto& [who, actions, entry, stores] : clients_.take_departures()) {
      execute_all(actions, who);
      for (const auto store : stores)
        upkeep_.submit_departure(store, who.id, entry);
    }
    if (submissions_.holds_any())
      submit_soon();
  }
  if (have_channels_work()) [[unlikely]] {
    if (node_.channels.log().has_next_entry())
      submit_next_changes(); // It precedes the commands that other clients send from now on.
    submit_soon();
  }
  if (clients_.has_touched() || node_.tracked->needs_shrinking())
    submit_soon();
  if ((node_.slice.is_over() || !turns_.empty() || sweeps_.is_unfinished() || are_channels_sliced_)
      && !std::exchange(is_turn_due_, true))
    out_.add(action::set_timer{{server_due::next_turn}, {}});
  if (const auto wake_up = timers_.next_wake_up(node_.now))
    out_.add(*wake_up);
}

/// Executes the connection's actions, and writes its output. The connection may be gone afterwards.
void server::flush(client_connection& one) {
  while (one.core.has_actions()) {
    execute_all(one.core.take_actions(), one.core.client().who);
    one.core.resume();
  }
  if (one.core.wants_turn())
    queue_turn(one);
  clients_.flush(one);
}

void server::flush_touched() {
  // Replies do not wait behind the queue, unless they themselves take the whole slice.
  std::size_t flushed = 0;
  bool is_late = false;
  while (clients_.has_touched())
    for (const auto id : clients_.take_touched()) {
      auto* one = clients_.find(id);
      if (one == nullptr)
        continue;
      is_late = is_late || (++flushed % time_slice::clients_per_step == 0 && node_.slice.is_late());
      if (!is_late) {
        flush(*one);
      } else {
        clients_.recount(*one);
        queue_turn(*one);
      }
    }
}

void server::queue_turn(client_connection& one) {
  if (!std::exchange(one.awaits_turn, true))
    turns_.push_back({one.id()});
}

/// Serves the queue for one time slice, and at least one connection of it.
void server::take_turns() {
  is_turn_due_ = false;
  node_.slice.begin_queue();
  for (bool has_time = true; has_time && !turns_.empty(); has_time = !node_.slice.is_late()) {
    const auto next = std::move(turns_.front());
    turns_.pop_front();
    auto* one = clients_.find(next.client);
    if (one == nullptr)
      continue;
    node_.slice.begin_quantum(!turns_.empty());
    if (next.status) {
      one->core.notify(pending_command::status_received{next.status->get()});
    } else {
      one->awaits_turn = false;
      one->core.take_turn();
    }
    flush(*one);
    limit_input();
  }
  sweeps_.resume();
  if (std::exchange(are_channels_sliced_, false)) { // The hub gets a slice of its own.
    node_.slice.begin_queue();
    serve_channels();
  }
  node_.slice.end_queue(!turns_.empty());
}

/// The client that holds most makes room: commands that never end cannot keep out those that do.
void server::limit_input() {
  while (auto* holder = clients_.excess_input_holder()) {
    node_.statistics.refused(hold_cause::input);
    if (holder->core.dismissal().empty() && !holder->is_evicted)
      handle(event::dismiss{holder->id(), too_much_input}, *holder);
    else
      clients_.close(*holder, too_much_input); // What it holds does not end with its input.
    submit_soon();
  }
}

/// Flushes all touched connections, and submits what they have gathered.
void server::submit() {
  if (have_channels_work() || node_.paused.has_publishers) [[unlikely]]
    serve_channels();
  if (node_.paused.has_writers && !node_.paused.awaits_room) [[unlikely]] {
    node_.paused.has_writers = false;
    resume_paused();
  }
  flush_touched();
  if (const auto options = node_.replica_options(); options != stores_options_) [[unlikely]] {
    stores_options_ = options;
    out_.add(action::configure_stores{});
  }
  // Without a peer, the commands behind refused ones are refused as well, until nothing is left.
  while (!node_.has_peer && submissions_.abandon([this](const auto& ended) { receive(ended); })) {
    resume_receiver();
    flush_touched();
  }
  const auto due = submissions_.take(node_.now, [this](auto batch) { out_.add(std::move(batch)); });
  due ? timers_.set(timer_kind::batch, *due) : timers_.cancel(timer_kind::batch);
}

/// Submits behind all input that has arrived by now, so that it goes as one batch.
void server::submit_soon() {
  if (!std::exchange(is_submit_due_, true))
    out_.add(action::set_timer{{server_due::submit}, {}});
}

void server::notify(std::uint64_t client, const pending_command::event& what) {
  if (auto* one = clients_.touch(client))
    one->core.notify(what);
}

// -- sockets ---------------------------------------------------------------------------------------------------------

void server::handle(const event::connected& client) {
  clients_.add(client, submissions_);
  if (node_.access.is_renewal_due())
    handle(event::poll_users{});
  else if (node_.access.is_confirmed())
    group_.poll_users_when_due();
}

void server::handle(const event::received& input, client_connection& from) {
  if (from.has_last_reply)
    return;
  if (node_.access.is_renewal_due())
    group_.poll_users();
  clients_.receive(from, input);
  flush(from);
  if (submissions_.holds_any())
    submit_soon();
}

void server::handle(event::written report, client_connection& to) {
  clients_.written(to, report.bytes);
  flush(to);
  submit();
}

void server::handle(event::input_ended, client_connection& from) {
  from.has_input_ended = true;
  from.core.end_input();
  flush(from);
}

void server::handle(const event::hung_up& end, client_connection& one) {
  one.core.hang_up();
  clients_.hung_up(one, end.trouble);
  if (submissions_.holds_any())
    submit_soon();
}

void server::handle(const event::dismiss& order, client_connection& one) {
  one.core.dismiss(order.error);
  flush(one);
}

// -- the node and its timers -----------------------------------------------------------------------------------------

void server::handle(event::watch_memory) {
  shards_.update_slots();
  check_memory();
}

void server::handle(const event::memory_reported& others) {
  memory_.receive(others);
  if (submissions_.holds_any())
    submit_soon();
}

void server::check_memory() {
  if (node_.has_peer) {
    memory_.begin_check();
    group_.request_status();
  }
  const auto limit = node_.memory_limit();
  const bool is_short = node_.guard.has_reached(shortage::caches);
  node_.tracked->limit_bytes(node_.share_of_cache(tracking_table::most_bytes));
  if (const auto due = is_short ? trims_.begin_anew(node_.now) : std::nullopt)
    timers_.set(timer_kind::trim, *due);
  clients_.check_shares(limit);
  sweeps_.close_full_sockets();
  submissions_.limit_silent(limit != 0 ? buffer_share(limit) + buffer_margin_bytes : SIZE_MAX);
}

memory_holders server::holders() const {
  const auto& stores = node_.stores;
  return {stores.live_bytes, stores.session_bytes, stores.kept_reply_bytes, clients_.output_bytes(),
          clients_.input_bytes() + submissions_.bytes_for_shards()};
}

void server::trim_heap() {
  if (node_.stores.dropped_parts > 0) // Half-freed data leave many holes, and hardly a whole page.
    return timers_.set(timer_kind::trim, node_.now + std::chrono::milliseconds{100});
  const auto took = gauges_.trim_heap(holders().sum());
  if (!took)
    timers_.set(timer_kind::trim, node_.now + trim_schedule::between_steps);
  else if (const auto next = trims_.end_round(*took, node_.now))
    timers_.set(timer_kind::trim, *next);
}

void server::handle(event::poll_users) {
  group_.poll_users();
  submit_soon();
}

void server::handle(event::probe) {
  group_.probe();
  submit_soon();
}

void server::handle(event::stop) {
  node_.is_stopping = true;
  for (const auto& [id, client] : node_.clients)
    clients_.touch(id)->core.end_input();
  flush_touched();
}

void server::handle(server_due due) {
  if (due.what == server_due::submit) {
    is_submit_due_ = false;
    if (node_.tracked->needs_shrinking())
      send_invalidations(node_.tracked->shrink());
  } else if (due.what == server_due::next_turn) {
    take_turns();
  } else if (due.what == server_due::slow_readers) {
    clients_.check_slow_readers();
  } else {
    while (const auto timer = timers_.pop_due(node_.now))
      fire(*timer);
  }
  submit();
}

void server::fire(const timers::timer& due) {
  switch (due.kind) {
  case timer_kind::tick: return upkeep_.submit_ticks();
  case timer_kind::departure: return upkeep_.repeat_departures();
  case timer_kind::users: return group_.poll_users_when_due();
  case timer_kind::memory: return check_memory();
  case timer_kind::trim: return trim_heap();
  case timer_kind::idle: return sweeps_.close_idle();
  case timer_kind::output: return sweeps_.close_vanished();
  case timer_kind::no_master:
    timers_.set(timer_kind::no_master, node_.now + sentinel::timeout);
    return end_subscribers();
  case timer_kind::subscriptions: return renew_subscriptions();
  case timer_kind::reports: return deliver_reports();
  case timer_kind::pause: return resume_paused();
  case timer_kind::batch: return; // The step ends by submitting.
  case timer_kind::client:
    auto& one = *clients_.touch(due.client);
    one.timer.reset();
    one.core.wake();
  }
}

void server::resume_paused() {
  for (const auto id : std::exchange(node_.paused.clients, {}))
    clients_.touch(id)->core.resume();
  const auto [first, last] = std::minmax(node_.paused.all_until, node_.paused.writes_until);
  if (last > node_.now)
    timers_.set(timer_kind::pause, first > node_.now ? first : last);
}

// -- the stores ------------------------------------------------------------------------------------------------------

void server::receive_outcomes(const auto& message) {
  submissions_.receive(message, [this](const operation_outcome& ended) { receive(ended); });
  resume_receiver();
}

void server::handle(const submission_accepted& m) {
  receive_outcomes(m);
  submit();
}

void server::handle(const submission_answered& m) {
  receive_outcomes(m);
  if (node_.awaits_replica) [[unlikely]] {
    // A follower would learn of the commit only with the leader's next message. A read asks for it at once.
    node_.awaits_replica = false;
    std::string any_read;
    kv::append_opcode(any_read, kv::opcode::dbsize);
    submissions_.add(root_store, operation::query, {}, any_read, {read_policy::kind::local});
  }
  update_logins();
  submit();
}

void server::handle(const submission_refused& m) {
  receive_outcomes(m);
  submit();
}

void server::handle(const sharding::shard_outcomes& m) {
  receive_outcomes(m);
  if (std::exchange(has_report_outcomes_, false)) [[unlikely]]
    deliver_reports();
  submit();
}

// A connection resumes once, behind a run of its outcomes.
inline void server::receive(const operation_outcome& ended) {
  if (ended.store != root_store && held_replies::has_entries(ended.answer)) [[unlikely]]
    return held_.hold(ended, node_.level);
  if (ended.answer.starts_with('?') && ended.answer.starts_with(commands::shown_mark)) [[unlikely]]
    return receive_with_commands(ended);
  const auto client = ended.tag.client;
  if (receiver_ == nullptr || receiver_->id() != client) {
    resume_receiver();
    if (client == own_follow_up)
      return receive_follow_up(ended);
    if (client == own_eviction)
      return eviction_.receive(ended);
    if (client == own_reports) {
      has_report_outcomes_ = true;
      return reports_.receive(ended);
    }
    if (client >= own_users)
      return client <= own_probe ? group_.receive(ended) : upkeep_.receive(ended);
    receiver_ = clients_.touch(client);
  }
  if (receiver_ == nullptr)
    return;
  if (ended.answer.starts_with('-')) [[unlikely]]
    return receive_error(ended);
  receiver_->core.receive(ended);
}

// All replicas give the same answer. So the node adds what only the reports show.
void server::receive_error(operation_outcome ended) {
  const auto explained = memory_.explain(ended.answer);
  if (!explained.empty())
    ended.answer = explained;
  receiver_->core.receive(ended);
}

void server::receive_follow_up(const operation_outcome& ended) {
  if (const auto reply = held_.receive(ended))
    receive({.tag = reply->tag, .store = reply->store, .answer = reply->answer});
}

/// The monitors see a script's commands also if its client has left.
void server::receive_with_commands(operation_outcome ended) {
  std::string lines;
  for (const auto& each : commands::take_shown_commands(ended.answer))
    lines += monitor_line(node_, each.database, "lua", each.arguments);
  node_.slice.spend(lines.size());
  execute(client_action::feed_monitors{shared_bytes{std::move(lines)}}, {});
  receive(ended);
}

void server::resume_receiver() {
  if (auto* one = std::exchange(receiver_, nullptr))
    one->core.resume();
}

// -- the peer --------------------------------------------------------------------------------------------------------

void server::handle(const commands::store_statistics& found) {
  node_.stores = found;
  node_.expired_keys += found.expired_keys;
  node_.evicted_keys += found.evicted_keys;
  node_.keyspace_hits += found.hits;
  node_.keyspace_misses += found.misses;
  node_.skipped_scripts += found.skipped_scripts;
  if (found.skipped_scripts != 0)
    log_.skipped_scripts(found.skipped_scripts);
  eviction_.note_statistics();
  memory_.note_statistics();
  if (submissions_.holds_any() || node_.paused.has_writers)
    submit_soon();
  if (const auto due = trims_.note(holders().sum(), node_.now))
    timers_.set(timer_kind::trim, *due);
}

void server::deliver_status(const node_status* status) {
  if (status != nullptr) {
    if (node_.store_clock.note(status->peer.machine_time, node_.now)) {
      node_.store_time = node_.store_clock.time(node_.unix_microseconds, node_.now);
      upkeep_.submit_ticks();
    }
    node_.log_window_bytes = status->peer.log_window_bytes;
    memory_.note_status();
  }
  std::shared_ptr<const node_status> kept;
  for (const auto id : group_.end_status_request()) {
    if (!node_.slice.is_over()) {
      notify(id, pending_command::status_received{status});
      continue;
    }
    if (status != nullptr && !kept)
      kept = std::make_shared<const node_status>(*status);
    turns_.push_back({id, kept});
  }
  submit();
}

void server::handle(const event::members_changed& end, client_connection& one) {
  notify(one.id(), pending_command::members_changed{end.result});
  submit();
}

void server::handle(const event::level_decided& end, client_connection& one) {
  notify(one.id(), pending_command::level_decided{end.outcome});
  submit();
}

void server::handle(event::peer_lost) {
  node_.paused.awaits_room = false;
  for (const auto id : group_.lose_peer())
    notify(id, pending_command::status_received{nullptr});
  submit();
}

/// Applies a change of the users to all connections.
void server::update_logins() {
  if (group_.has_unreported_users())
    group_.poll_users();
  sweeps_.update_logins();
}

// -- the replicas ----------------------------------------------------------------------------------------------------

void server::handle(const commands::replica_events& events) {
  for (const auto& each : events)
    std::visit([&](const auto& what) { handle(events.store, what); }, each);
  submit();
}

void server::handle(store_id store, commands::marks_changed marks) {
  upkeep_.note_mark(store, marks.is_full);
  // An applied entry of level 1 proves that level, also before the peer has reported it.
  if (marks.has_new_forms)
    node_.level = std::max<feature_level>(node_.level, 1);
}

void server::handle(store_id /*store*/, const commands::users_changed& change) {
  node_.access.update(change.table, false);
  update_logins();
}

// A function that runs next may keep the store from reporting its statistics.
void server::handle(store_id /*store*/, commands::scripts_changed counts) {
  node_.stores.libraries = counts.libraries;
  node_.stores.functions = counts.functions;
  if (node_.shards)
    shards_.forget_scripts();
}

void server::handle(store_id store, commands::state_replaced) {
  notify_waiters(store);
}

void server::handle(store_id /*store*/, const commands::keys_changed& change) {
  const auto clients = node_.tracked->receive(*change.changes, node_.home.start);
  send_invalidations(clients);
  flush_touched(); // Redirected invalidations are written before the replies that have waited.
  for (const auto id : clients)
    if (auto* one = clients_.find(id); one != nullptr && one->core.release_outcomes())
      clients_.touch(id)->core.resume();
}

void server::deliver_reports() {
  auto next = reports_.advance();
  if (!next.changes.empty())
    handle(root_store, commands::keys_changed{std::make_shared<const commands::key_changes>(std::move(next.changes))});
  if (next.has_lost_events)
    for (const auto id : node_.channels.event_subscribers())
      if (auto* one = clients_.find(id); one != nullptr && !one->core.client().who.origin.is_sentinel_client)
        clients_.close(*one, "it may have missed keyspace events, since a shard has changed its leader or place");
  if (!next.events.items.empty())
    handle(root_store, commands::messages_published{std::make_shared<const kv::message_feed>(std::move(next.events))});
  if (!next.events_of_others.items.empty())
    node_.channels.receive(std::make_shared<const kv::message_feed>(std::move(next.events_of_others)),
                           limits_.each.output_bytes, /*is_of_other_masters=*/true);
  for (const auto id : next.released)
    notify(id, pending_command::reports_arrived{});
}

void server::send_invalidations(const tracking_table::client_list& clients) {
  for (const auto id : clients)
    if (auto* one = clients_.touch(id)) {
      one->core.send_invalidations();
      note_push(*one, 0);
    }
}

/// One step may push to thousands of clients. So their output counts at once, and not only at their flush.
void server::note_push(client_connection& to, std::size_t bytes) {
  node_.slice.spend(time_slice::least_work + bytes);
  clients_.recount(to);
}

void server::handle(store_id store, const commands::waiters_changed& change) {
  if (shards_.pass_on(store, change))
    return;
  for (const auto& each : change.waiters)
    if (each.home.node == node_.home.node)
      notify(each.client, pending_command::waiter_changed{&each});
}

void server::handle(store_id /*store*/, const commands::account_changed& change) {
  const auto reserve = change.account.limits.reserve;
  if (reserve > 0)
    eviction_.note_account(change.account);
  // New limits divide a large write's excess among the groups, before its own has evicted all of it.
  if (memory_.note_shrinking(change.account) || (reserve > 0 && node_.shards && change.account.budget() < -reserve))
    check_memory();
}

void server::handle(store_id /*store*/, const commands::script_limit_hit& hit) {
  ++node_.scripts.limits_hit;
  log_.script_limit(hit);
}

void server::notify_waiters(store_id store) {
  for (const auto id : node_.waiters[store])
    if (node_.clients.at(id)->usage.waits_for_elements)
      notify(id, pending_command::waiter_changed{nullptr});
}

void server::handle(const sharding::shard_news& news) {
  shards_.receive(news);
  if (news.view) {
    submissions_.follow(*news.view);
    memory_.renew();
    if (memory_.note_moves())
      check_memory();
  }
  if (news.evaluation)
    handle(*news.evaluation);
  reports_.receive(news);
  deliver_reports();
  for (const auto& notice : news.notices)
    if (const auto waiter = shard_watch::waiter_in(notice))
      notify(waiter->client, pending_command::waiter_changed{&*waiter});
  for (const auto shard : news.unsure)
    notify_waiters(static_cast<store_id>(shard));
  submit();
}

// -- actions of connections ------------------------------------------------------------------------------------------

void server::execute_all(const client_actions& actions, const client_identity& by) {
  for (const auto& each : actions)
    std::visit([&](const auto& wanted) { execute(wanted, by); }, each);
}

void server::execute(client_action::fetch_status, const client_identity& by) {
  if (node_.has_peer)
    group_.fetch_status(by.id);
  else
    notify(by.id, pending_command::status_received{nullptr});
}

void server::execute(const client_action::change_members& order, const client_identity& by) {
  out_.add(action::change_members{by.id, order.change});
}

void server::execute(const client_action::change_shards& order, const client_identity& by) {
  out_.add(action::change_shards{by.id, order.change});
}

void server::execute(client_action::raise_level order, const client_identity& by) {
  out_.add(action::raise_level{by.id, order.level});
}

void server::execute(client_action::hand_over order, const client_identity&) {
  out_.add(action::hand_over{order.of_groups});
}

void server::execute(client_action::apply_settings, const client_identity&) {
  const auto& settings = node_.settings;
  out_.add(action::apply_settings{});
  if (memory_.has_new_limit())
    check_memory();
  memory_.renew(); // A new policy counts for the next command.
  node_.tracked->limit_keys(
      static_cast<std::uint64_t>(strict_integer(settings.value_of("tracking-table-max-keys")).value_or(0)));
  sweeps_.schedule_idle_check();
}

// A connection is being flushed, so nothing may be delivered now.
void server::execute(client_action::await_reports order, const client_identity& by) {
  reports_.want_keys();
  if (order.is_waiting)
    reports_.await(by.id);
  timers_.set(timer_kind::reports, node_.now);
}

void server::execute(client_action::apply_pause, const client_identity&) {
  timers_.set(timer_kind::pause, node_.now);
}

void server::execute(client_action::kill order, const client_identity&) {
  if (auto* one = clients_.find(order.client))
    clients_.close(*one, "");
}

void server::execute(client_action::unblock order, const client_identity&) {
  notify(order.client, pending_command::unblocked{order.with_error});
}

void server::execute(const client_action::push& order, const client_identity&) {
  if (auto* one = clients_.touch(order.client)) {
    one->core.push(order.message);
    note_push(*one, order.message.size());
  }
}

void server::execute(const client_action::feed_monitors& order, const client_identity&) {
  for (const auto id : node_.monitors)
    if (auto* one = clients_.touch(id); !one->has_last_reply) {
      one->core.push(order.line);
      note_push(*one, order.line.size());
    }
}

void server::execute(const client_action::log_message& order, const client_identity&) {
  log_.debug_message(order.text);
}

void server::execute(client_action::log_failed_login, const client_identity& by) {
  log_.failed_login(by);
}

void server::execute(const client_action::audit& entry, const client_identity& by) {
  log_.audit(by, entry);
}

} // namespace troupe::resp
