#include "app/connection/connection.hpp"

#include "app/connection/authorization.hpp"
#include "app/connection/dispatch.hpp"
#include "app/connection/once_command.hpp"
#include "app/connection/subscription_commands.hpp"
#include "app/connection/upload_submission.hpp"
#include "app/connection/waiting_command.hpp"
#include "app/node/client_reports.hpp"
#include "app/node/missing_commands.hpp"
#include "messages/features.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr std::string_view transaction_unconfirmed =
    "UNCERTAIN the transaction has run, but its subscriptions have ended and its CONFIG SET may be lost; "
    "do not repeat its writes";

/// Returns whether `word` begins a line of an HTTP request. A web page could otherwise send commands to localhost.
bool is_http(std::string_view word) {
  return is_word(word, "post") || is_word(word, "host:");
}

std::string with_shared_parts(const operation_outcome& ended) {
  std::string whole;
  std::size_t copied = 0;
  for (const auto& each : ended.shared) {
    whole.append(ended.answer, copied, each.at - copied).append(each.bytes.view());
    copied = each.at;
  }
  whole.append(ended.answer, copied);
  return whole;
}

/// `body` has a message's channel and payload.
bool is_sentinel_event(std::string_view body) {
  return body.starts_with("$14\r\n+switch-master\r\n") || body.starts_with("$6\r\n+sdown\r\n");
}

bool is_served_by_sentinel(std::string_view name) {
  constexpr std::string_view names[] = {"auth",  "client", "command",    "echo",         "hello",
                                        "info",  "ping",   "psubscribe", "punsubscribe", "quit",
                                        "reset", "role",   "sentinel",   "subscribe",    "unsubscribe"};
  return std::ranges::count(names, name) > 0;
}

} // namespace

connection::connection(client_identity who, node_state& node, const client_limits& limits, submissions& to)
    : state_{std::move(who), node, limits, to}, parser_{limits} {
  node.clients.emplace(state_.client.who.id, &state_.client);
  log_in_by_default(state_);
}

connection::~connection() {
  state_.node.clients.erase(state_.client.who.id);
  state_.node.monitors.erase(state_.client.who.id);
  state_.node.channels.leave(state_.client.who.id, state_.client.subscribed);
  state_.node.paused.clients.erase(state_.client.who.id);
  for (const auto store : state_.waited_at)
    state_.node.waiters[store].erase(state_.client.who.id);
}

// -- commands --------------------------------------------------------------------------------------------------------

void connection::receive(std::string_view bytes) {
  if (state_.client.is_closing)
    return;
  state_.client.last_active = state_.node.now;
  received_bytes_ += bytes.size();
  if (state_.client.who.origin.is_cluster_client && parser_.held_bytes() == 0) // A new pipeline begins.
    state_.served_shards.reset();
  parser_.feed(bytes);
  resume();
}

void connection::resume() {
  const auto before = state_.requests.replies().next_sequence();
  if (state_.splits.has_unsent_parts()) [[unlikely]]
    state_.splits.submit_parts();
  run_commands();
  parser_.settle();
  if (state_.requests.replies().next_sequence() != before && state_.requests.has_operations())
    state_.node.requests.note(state_.client.who.id, state_.node.now);
  state_.client.usage.input_bytes = input_bytes();
  state_.publish_usage();
}

void connection::take_turn() {
  if (std::exchange(state_.is_pending_sliced, false))
    step_pending(pending_command::woken{});
  resume();
}

void connection::hang_up() {
  has_hung_up_ = true;
  if (is_sliced_)
    resume();
}

/// A client may send commands and close at once. They cost no more than their bytes, up to a slow one of the node.
bool connection::runs_beyond_slice() const {
  const auto* last = state_.client.last_command;
  return has_hung_up_ && (last == nullptr || last->runs_in_store() || last->has(fast));
}

void connection::run_commands() {
  const auto& client = state_.client;
  const auto& replies = state_.requests.replies();
  auto& slice = state_.node.slice;
  std::size_t seen_actions = 0;
  has_waiting_command_ = is_sliced_ = false;
  if (client.as.generation != state_.node.access.generation())
    update_login();
  while (!client.is_closing && state_.requests.flow().may_run(replies.size(), replies.bytes())) {
    parser_.limit_to_login(!client.as.may);
    if (!has_logged_in_) [[unlikely]] {
      has_logged_in_ = client.as.may != nullptr;
      if (!has_logged_in_ && replies.bytes() > stranger_bytes)
        break;
    }
    if (slice.is_over() && parser_.held_bytes() > 0 && !runs_beyond_slice()) [[unlikely]] {
      is_sliced_ = true;
      break;
    }
    const auto found = parser_.next();
    if (found == parser::outcome::incomplete)
      return;
    if (has_actions() && must_yield(std::exchange(seen_actions, state_.actions.size())))
      break;
    if (found == parser::outcome::broken)
      return dismiss("ERR " + std::string{parser_.error()});
    const bool is_consumed = !pending_ && !state_.splits.has_unsent_parts() && run_command(parser_.arguments());
    slice.spend(time_slice::least_work + parser_.command_size());
    if (!is_consumed)
      break;
    finish_command(parser_.arguments());
    parser_.drop_command();
  }
  has_waiting_command_ = !client.is_closing;
}

/// Returns whether an action from position `from` on must take effect before the next command.
/// Only lines for other clients' monitors can wait, as long as they are few.
bool connection::must_yield(std::size_t from) const {
  const auto is_line = [](const auto& each) { return std::holds_alternative<client_action::feed_monitors>(each); };
  return !std::ranges::all_of(std::span{state_.actions}.subspan(from), is_line)
      || state_.node.monitors.contains(state_.client.who.id)
      || state_.actions.size() * state_.node.monitors.size() * time_slice::least_work > time_slice::quantum;
}

/// Returns false if the command is to stay in the parser.
bool connection::run_command(command_words arguments) {
  const auto* named = find(arguments.front());
  if (named == nullptr && is_http(arguments.front())) {
    dismiss("ERR this is no web server");
    return false;
  }
  if (named == nullptr) {
    state_.multi.abort();
    state_.requests.reply_error(state_.multi.is_open() && is_missing_and_never_queued(arguments.front())
                                    ? std::string{not_in_transaction}
                                    : unknown_command(arguments));
    return true;
  }
  if (state_.client.who.origin.is_sentinel_client && !is_served_by_sentinel(named->name)) [[unlikely]] {
    state_.requests.reply_error("ERR unknown command '" + std::string{named->name}
                                + "' at a sentinel's port; send it to a node's --client");
    return true;
  }
  const auto& row = commands::resolve(*named, arguments);
  state_.client.last_command = &row;
  state_.requests.aim_at(root_store);
  connection_call call{{row, arguments, parser_.text()}, state_};
  const auto* value = state_.prepared.large_value.get();
  const bool is_uploaded = value != nullptr && !value->is_declined && !value->is_stale(state_.node.now);
  const auto uploaded_bytes = is_uploaded ? std::ranges::max(arguments, {}, &std::string_view::size).size() : 0;
  auto result = dispatch(call);
  if (!result.pending)
    return result.is_consumed;
  if (result.is_consumed) // A pending command may keep the arguments that the store does not have.
    state_.pending_bytes += parser_.command_size() - uploaded_bytes + arguments.size() * sizeof(std::string);
  set_pending(std::move(result.pending),
              result.is_consumed ? state_.requests.replies().next_sequence() - 1 : pipeline::preparation_sequence);
  return result.is_consumed;
}

const commands::command* connection::find(std::string_view name) {
  if (last_found_ != nullptr && name == last_name_)
    return last_found_;
  last_found_ = state_.node.table.find(name);
  if (last_found_ != nullptr)
    last_name_ = name;
  return last_found_;
}

/// Ends what was meant for this one command: its preparations, CLIENT REPLY SKIP and CLIENT CACHING.
void connection::finish_command(command_words arguments) {
  auto& client = state_.client;
  state_.prepared.has_asked_for_users = state_.prepared.has_awaited_join = state_.prepared.has_fenced = false;
  state_.prepared.level_refused.reset();
  state_.prepared.script_code.reset();
  state_.encoder.detach();
  if (state_.prepared.large_value)
    abandon_upload(state_);
  if (client.skip_countdown > 0)
    --client.skip_countdown;
  if (!client.caching) [[likely]]
    return;
  // CLIENT CACHING also counts for a whole transaction. A pending EXEC ends it itself.
  const bool awaits_exec = pending_ && is_word(arguments.front(), "exec");
  if (state_.multi.is_open() && state_.multi.queued().empty())
    client.caching->begin_transaction();
  else if (!state_.multi.is_open() && !awaits_exec && !is_word(arguments.front(), "client"))
    client.caching->unmark();
}

// -- answers ---------------------------------------------------------------------------------------------------------

/// Returns false if the operation is no query that can go through the log.
bool connection::repeat_query(const operation_outcome& ended) {
  const auto sequence = ended.tag.sequence;
  if (sequence == pipeline::preparation_sequence
      || state_.requests.replies().at(sequence).what != reply_queue::awaits::query)
    return false;
  const auto query = ended.query();
  if (query.starts_with(static_cast<char>(kv::opcode::backup)))
    return false;
  state_.requests.resubmit(sequence, query);
  return true;
}

void connection::use_outcome(const operation_outcome& ended) {
  if (ended.tag.sequence < state_.requests.replies().first_sequence()) [[unlikely]]
    return; // FUNCTION STATS has replied without its query.
  if (ended.refused) [[unlikely]]
    return receive_refusal(ended);
  if (state_.splits.owns(ended.tag.sequence)) [[unlikely]]
    return state_.splits.receive(ended, with_shared_parts(ended));
  if (state_.requests.repeats_queries() && repeat_query(ended)) [[unlikely]]
    return;
  const auto sequence = ended.tag.sequence;
  auto answer = ended.answer;
  if (answer.starts_with('?')) [[unlikely]]
    if (const auto denied = commands::take_denial(answer))
      log_denial(state_.node, state_.client, {denied->reason, std::string{denied->object}, {}}, state_.client.as.user,
                 "lua");
  if (const auto query = commands::query_for_log(answer); query && sequence != pipeline::preparation_sequence
      && state_.requests.replies().at(sequence).what == reply_queue::awaits::query)
    state_.requests.resubmit(sequence, *query);
  else if (is_for_pending(sequence) && !ended.shared.empty())
    step_pending(pending_command::answered{with_shared_parts(ended), {}, ended.store, ended.is_relayed});
  else if (is_for_pending(sequence))
    step_pending(pending_command::answered{answer, {}, ended.store, ended.is_relayed});
  else if (state_.client.subscribed.empty() || !hold_after_own_message(state_, sequence, answer))
    state_.requests.complete(sequence, answer, ended.shared);
}

void connection::receive_refusal(const operation_outcome& ended) {
  const auto sequence = ended.tag.sequence;
  const auto why = *ended.refused;
  const bool is_write = sequence != pipeline::preparation_sequence
      && state_.requests.replies().at(sequence).what == reply_queue::awaits::write;
  if (why != refusal::too_large && why != refusal::stopped)
    state_.node.statistics.refused(why == refusal::busy ? hold_cause::leader_queue : hold_cause::timeout);
  auto text = refusal_text(why, is_write, state_.node, ended.store);
  if (is_write && why == refusal::uncertain && state_.requests.replies().at(sequence).is_once)
    text = once_uncertain;
  else if (is_write && why == refusal::uncertain && !has_feature(state_.node.coming_level(), feature::node_sessions))
    text += "; nodes retry by themselves from feature level 2 on: see troupe upgrade finish";
  const auto reply = error_reply(text);
  if (is_for_pending(sequence))
    step_pending(pending_command::answered{reply, why, ended.store});
  else if (state_.splits.owns(sequence))
    state_.splits.receive(ended, reply);
  else
    state_.requests.complete(sequence, reply);
}

// -- caching clients -------------------------------------------------------------------------------------------------

// The replica sends its own answer to a query in order with its events. So the answer's arrival places the query.
void connection::receive_in_order(const operation_outcome& ended) {
  auto& caching = *state_.client.caching;
  if (ended.refused)
    caching.note_refusal();
  auto* its = caching.order().awaiting(ended.tag.sequence);
  if (its == nullptr)
    return use_outcome(ended);
  const bool answers_query = its->is_query && !ended.refused;
  if (answers_query && !ended.is_relayed && !state_.requests.repeats_queries()
      && !commands::query_for_log(ended.answer))
    caching.place_query(*its);
  if (caching.order().may_end(*its, ended.refused.has_value())) {
    end_operation(ended);
    static_cast<void>(release_outcomes());
    return;
  }
  caching.order().hold(*its,
                       {.sequence = ended.tag.sequence,
                        .refused = ended.refused,
                        .answer = std::string{ended.answer},
                        .shared = {ended.shared.begin(), ended.shared.end()},
                        .query = std::string{answers_query ? ended.query() : ""},
                        .since = state_.node.now});
  state_.node.awaits_replica = true;
}

// A transaction may turn tracking off.
void connection::end_operation(const operation_outcome& ended) {
  const auto& caching = state_.client.caching;
  const bool is_usable = caching->order().end_first(ended.refused.has_value());
  state_.requests.send_invalidations();
  if (is_usable || !repeat_query(ended))
    use_outcome(ended);
  if (!caching)
    return;
  if (is_for_pending(ended.tag.sequence) && state_.client.usage.is_blocked)
    caching->order().reopen(ended.tag.sequence);
  state_.requests.send_invalidations();
}

bool connection::release_outcomes() {
  bool has_any = false;
  for (; state_.client.caching; has_any = true) {
    const auto held = state_.client.caching->order().release(state_.node.now);
    if (!held)
      break;
    end_operation({.tag = {state_.client.who.id, held->sequence},
                   .refused = held->refused,
                   .answer = held->answer,
                   .shared = held->shared,
                   .content = held->query});
  }
  return has_any;
}

void connection::send_invalidations() {
  if (!state_.client.caching)
    return;
  state_.requests.send_invalidations();
  state_.publish_usage();
}

// -- the pending command ---------------------------------------------------------------------------------------------

void connection::notify(const pending_command::event& what) {
  if (!pending_)
    return;
  if (is_over()) // The output may be shut already, so an element that the command fetched now would be lost.
    return close(std::string{dismissal_}, {});
  step_pending(what);
  resume();
  state_.status.reset();
}

void connection::wake() {
  if (release_outcomes())
    resume();
  if (pending_ && pending_->wakes_at().value_or(instant::max()) <= state_.node.now)
    notify(pending_command::woken{});
}

void connection::step_pending(const pending_command::event& what) {
  const auto next = pending_->step(what, state_);
  const auto sequence = pending_sequence_;
  if (!next.entry.empty())
    state_.requests.resubmit(sequence, next.entry);
  if (!next.is_done)
    return;
  set_pending(nullptr, 0);
  state_.pending_bytes = 0;
  if (sequence == pipeline::preparation_sequence)
    return;
  if (next.was_waiting)
    state_.requests.replies().at(sequence).mark.started_at = state_.node.now;
  if (state_.client.subscribed.has_changes()) [[unlikely]]
    submit_changes(state_, sequence, next.reply);
  else
    state_.requests.complete(sequence, next.reply);
}

void connection::set_pending(std::unique_ptr<pending_command> pending, std::uint64_t sequence) {
  pending_ = std::move(pending);
  pending_sequence_ = sequence;
  const auto blocks = pending_ ? pending_->blocks() : pending_command::blocking::no;
  state_.client.usage.is_blocked = blocks != pending_command::blocking::no;
  state_.client.usage.waits_for_elements = blocks == pending_command::blocking::elements;
}

// -- output ----------------------------------------------------------------------------------------------------------

void connection::written(std::size_t bytes) {
  state_.requests.replies().written(bytes);
  if (bytes > 0)
    state_.client.last_active = state_.node.now; // A reply may be long, or come late.
  state_.requests.flow().output_shrank(output_bytes());
  state_.client.usage.unsent_bytes = unsent_bytes();
  if (has_waiting_command_)
    resume();
}

void connection::keep_more_replies() {
  if (!state_.client.as.may)
    return; // A client that has not logged in gets no more room.
  const bool are_others_busy = state_.node.requests.has_others_than(state_.client.who.id, state_.node.now);
  state_.requests.flow().raise_limit(received_bytes_ - parser_.held_bytes(), output_bytes(), are_others_busy);
  resume();
}

void connection::push(std::string_view message) {
  update_login(); // The client's user may have been deleted in this very step.
  state_.requests.push(message);
  state_.publish_usage();
}

void connection::push(const shared_bytes& line) {
  if (line.size() <= reply_queue::most_copied_bytes)
    return push(line.view());
  update_login();
  const answer_list::shared_part whole{.bytes = line};
  state_.requests.push({}, {&whole, 1});
  state_.publish_usage();
}

// -- subscriptions ---------------------------------------------------------------------------------------------------

void connection::deliver(std::string_view head, const shared_bytes& body) {
  if (state_.client.as.generation != state_.node.access.generation()) [[unlikely]]
    update_login(); // The client's user may have lost the channel in this very step.
  if (state_.client.is_closing)
    return;
  if (state_.client.who.origin.is_sentinel_client && !is_sentinel_event(body.view())) [[unlikely]]
    return;
  if (const auto& caching = state_.client.caching) [[unlikely]] // The message may show a change.
    for (auto& each : caching->order().take_early())
      state_.requests.send_invalidation(std::move(each));
  auto& replies = state_.requests.replies();
  // In Redis 7.2 a client's own message follows its reply. Any open write but a blocked one may have published it.
  const bool may_be_own =
      has_feature(state_.node.coming_level(), feature::redis_7_2) && state_.requests.has_operations();
  replies.send_message(state_.client.resp3 ? ">" : "*", head, body,
                       may_be_own ? replies.size() - (state_.client.usage.is_blocked ? 1 : 0) : 0);
  state_.client.usage.unsent_bytes = replies.unsent_bytes();
}

void connection::confirm_changes() {
  const auto reply = std::move(state_.unconfirmed.front());
  state_.unconfirmed.pop_front();
  state_.unconfirmed_bytes -= reply.text.size();
  state_.client.subscribed.confirm();
  if (reply.sequence != pipeline::preparation_sequence)
    state_.requests.complete(reply.sequence, reply.text);
  resume();
}

// A client without an open request gets no error: it might take that for a message.
void connection::end_subscriptions(std::string_view error) {
  state_.client.subscribed = {};
  state_.unconfirmed_bytes = 0;
  for (const auto& each : std::exchange(state_.unconfirmed, {})) {
    if (each.sequence == pipeline::preparation_sequence)
      continue;
    const bool has_run = state_.requests.replies().at(each.sequence).what == reply_queue::awaits::write;
    if (has_run && each.text.starts_with(':')) // The reply to PUBLISH holds without the subscriptions.
      state_.requests.complete(each.sequence, each.text);
    else
      state_.requests.complete(each.sequence, error_reply(has_run ? transaction_unconfirmed : error));
  }
  close(error, {});
}

// -- logins, and the end ---------------------------------------------------------------------------------------------

void connection::accept_certificate() {
  state_.client.who.origin.has_certificate = true;
  log_in_by_default(state_);
}

void connection::update_login() {
  using change = access_control::change;
  auto& client = state_.client;
  const auto what = state_.node.access.follow(client.as, client.who.origin, state_.node.requirepass());
  if (what != change::none && !state_.multi.queued().empty())
    state_.multi.abort(); // Other rules allowed what is queued.
  if (what == change::ended && !client.is_closing)
    close("its user was deleted, or named by CLIENT KILL", {});
  if (what != change::none && !client.is_closing && !may_keep_subscriptions(client)) {
    close("its user has lost a channel that it subscribed to", {});
    client.is_killed = true;
  }
  if (what != change::none && !client.is_closing && client.usage.waits_for_elements)
    step_pending(pending_command::rights_changed{});
}

void connection::dismiss(std::string_view error) {
  close(error, error_reply(error));
}

void connection::close(std::string_view why, std::string_view last_reply) {
  const bool was_over = state_.client.is_closing && state_.requests.is_idle();
  state_.client.is_closing = true;
  dismissal_ = why;
  if (pending_)
    step_pending(pending_command::dismissed{});
  if (!state_.client.subscribed.empty())
    drop_subscriptions(state_);
  if (!was_over)
    state_.requests.reply(last_reply);
  parser_.give_up();
  state_.discard_transaction();
  state_.publish_usage();
  has_waiting_command_ = is_sliced_ = false;
}

std::string connection::leave() {
  if (pending_)
    pending_->abandon(state_);
  abandon_upload(state_);
  state_.unwatch();
  const auto& waiter = state_.encoder.last_waiter();
  return waiter ? end_of_client(*waiter) : std::string{};
}

bool connection::is_over() const {
  if (!is_ending())
    return false;
  if (state_.requests.is_idle())
    return state_.client.is_closing || !has_waiting_command_;
  return state_.has_input_ended && pending_ && pending_->ends_with_input(state_.node.is_stopping)
      && pending_sequence_ == state_.requests.replies().first_sequence();
}

} // namespace troupe::resp
