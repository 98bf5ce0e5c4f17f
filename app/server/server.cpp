#include "app/server/server.hpp"

#include "app/kv/command.hpp"
#include "app/admin/member_commands.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// That a client is gone is said again after this, if it was not heard.
constexpr auto farewell_again_after = std::chrono::seconds{1};

} // namespace

void server::handle(server_due due) {
  due.what == server_due::submit ? submit_gathered() : due.what == server_due::alarm ? wake() : look_at_slow_readers();
}

// -- connections -----------------------------------------------------------------------------------------------------

void server::handle(const event::connected& client) {
  surroundings& around = *this;
  ++records_.seen.connections;
  const auto made = connections_.try_emplace(client.who.id, client.who, client.line, limits_.each, batcher_, around);
  TROUPE_ASSERT(made.second, "no two clients have the same id");
}

client_connection* server::find(std::uint64_t id) {
  const auto at = connections_.find(id);
  return at == connections_.end() ? nullptr : &at->second;
}

void server::handle(const event::received& input, client_connection& from) {
  if (from.leaving)
    return;
  if (input.has_certificate)
    from.core.note_certificate();
  records_.seen.input_bytes += input.bytes.size();
  from.core.hear(input.bytes, from.replies.end());
  if (from.core.sends_large_value())
    pace_input(from, input.bytes.size());
  tend(from);
  // Whoever holds most makes room: commands that never end cannot keep out those that do.
  while (input_bytes_ > limits_.together.input_bytes)
    dismiss(holder_of_most(&client_connection::input_bytes),
            "BUSY too much input of all clients is waiting; what follows was not carried out, try again later");
  submit_soon();
}

void server::handle(event::written report, client_connection& by) {
  records_.seen.output_bytes += report.bytes;
  by.has_taken = true;
  by.replies.written(report.bytes);
  by.core.taken(report.bytes, by.replies.end());
  tend(by);
  submit_batches();
}

/// Some clients send all of their commands before they read. While such a one is not read from, neither side would go
/// on. So its replies are kept, as long as those of all clients take less than half of their bound.
void server::look_at_slow_readers() {
  const auto looked_at = std::exchange(watched_, {});
  for (const auto id : looked_at) {
    auto* one = find(id);
    if (one == nullptr)
      continue;
    one->is_watched = false;
    if (one->leaving || !one->core.waits_for_its_reader())
      continue;
    const auto is_stuck = !one->has_taken && !one->is_read && gauges_->has_unread_input(one->line);
    if (is_stuck && output_bytes_ < limits_.together.output_bytes / 2)
      one->core.keep_more(one->replies.end());
    tend(*one); // Watches it again if it still waits.
  }
  submit_batches();
}

void server::handle(event::input_ended, client_connection& of) {
  of.silent = true;
  of.core.hear_end();
  tend(of);
}

void server::handle(event::stop) {
  for (const auto id : ids_of({}))
    if (auto* one = find(id)) {
      one->core.hear_end();
      tend(*one);
    }
}

void server::handle(const event::hung_up& end, client_connection& one) {
  log_end(one, end.trouble);
  if (end.trouble.empty() && !one.leaving && one.core.output_bytes() > 0)
    log_end(one, "it was gone before it took its replies", action::log::info);
  forget(one);
}

void server::forget(client_connection& one) {
  const auto id = one.id();
  count(one, 0, 0);
  waiting_ -= one.is_waiting ? 1 : 0;
  if (one.alarm)
    alarms_.erase({*one.alarm, id});
  records_.monitors -= one.core.about().is_monitor ? 1 : 0;
  const auto farewell = one.core.farewell();
  const bool was_uploading = has_peer_ && one.core.abandon_upload();
  connections_.erase(id);
  if (!farewell.empty() && has_peer_)
    say_farewell(id, farewells_[id] = farewell);
  if (was_uploading || (!farewell.empty() && has_peer_))
    submit_soon();
}

void server::dismiss(client_connection& whom, std::string_view error) {
  whom.core.dismiss(error, whom.replies.end());
  tend(whom);
}

/// Does what a conversation wants done after it has heard something. The connection may be gone then.
void server::tend(client_connection& one) {
  one.touched = false;
  waiting_ -= one.is_waiting ? 1 : 0;
  one.is_waiting = one.core.is_waiting();
  waiting_ += one.is_waiting ? 1 : 0;
  hand_over_replies(one);
  set_alarm(one);
  count(one, one.core.input_bytes(), one.core.output_bytes() + one.replies.lingering_bytes());
  if (output_bytes_ > limits_.together.output_bytes && !make_room(one))
    return;
  if (one.core.is_stuck())
    return part_from(one, "it does not take its replies");
  if (one.core.wants_status() && !await_status(one))
    return tend(one); // It has been told at once.
  if (one.core.is_over())
    return take_leave(one);
  if (one.core.waits_for_its_reader())
    watch(one);
  if ((one.core.wants_input() && !(one.pace.is_pausing() && one.core.sends_large_value())) == one.is_read)
    return;
  one.is_read = !one.is_read;
  emit(action::read{one.line, one.is_read});
}

void server::hand_over_replies(client_connection& one) {
  one.replies.share(one.core.take_shared());
  one.pace.look(now());
  const bool is_large = one.replies.next_shared_bytes() > limits_.each.piece_bytes;
  const auto from = out_.bytes.size();
  if ((is_large && one.pace.is_pausing()) || !one.replies.hand_over(out_.bytes))
    return;
  emit(action::write{one.line, from, out_.bytes.size() - from});
  if (is_large)
    count_transfer(one, out_.bytes.size() - from);
}

void server::watch(client_connection& one) {
  if (std::exchange(one.is_watched, true))
    return;
  one.has_taken = false;
  if (watched_.empty())
    emit(action::set_timer{{server_due::slow_readers}, patience_with_readers});
  watched_.push_back(one.id());
}

/// Once per connection, however many answers came for it.
void server::tend_touched() {
  for (const auto id : std::exchange(touched_, {}))
    if (auto* one = find(id))
      tend(*one);
}

client_connection* server::touch(std::uint64_t id) {
  auto* one = find(id);
  if (one != nullptr && !std::exchange(one->touched, true))
    touched_.push_back(id);
  return one;
}

void server::count(client_connection& one, std::size_t input_bytes, std::size_t output_bytes) {
  input_bytes_ = input_bytes_ - one.input_bytes + input_bytes;
  one.input_bytes = input_bytes;
  records_.is_input_scarce = input_bytes_ > limits_.together.input_bytes / 2;
  output_bytes_ = output_bytes_ - one.output_bytes + output_bytes;
  one.output_bytes = output_bytes;
}

/// Of equals the one that came first, so that the order of the map does not matter.
client_connection& server::holder_of_most(std::size_t client_connection::*bytes) {
  const auto most = std::max_element(connections_.begin(), connections_.end(), [bytes](const auto& a, const auto& b) {
    return std::pair{a.second.*bytes, b.first} < std::pair{b.second.*bytes, a.first};
  });
  return most->second;
}

/// Hangs up on those who have most of the replies that nobody takes, until the others have room. Returns whether
/// `present` is still there.
bool server::make_room(const client_connection& present) {
  const auto id = present.id();
  while (output_bytes_ > limits_.together.output_bytes)
    part_from(holder_of_most(&client_connection::output_bytes), "replies of all clients exceed their bound");
  return connections_.contains(id);
}

void server::take_leave(client_connection& one) {
  if (!std::exchange(one.leaving, true)) {
    log_end(one, one.core.dismissal());
    emit(action::last_reply{one.line, one.silent});
  }
  if (one.core.unsent_bytes() == 0)
    one.silent || !limits_.lingers ? part_from(one, "") : emit(action::end_output{one.line});
}

void server::part_from(client_connection& one, std::string_view why) {
  log_end(one, why);
  emit(action::close{one.line, why});
  forget(one);
}

// -- operations ------------------------------------------------------------------------------------------------------

/// Many connections may have said something by now: it goes as one batch.
void server::submit_soon() {
  if (batcher_.holds_any())
    return_soon();
}

void server::return_soon() {
  if (!std::exchange(submit_is_due_, true))
    emit(action::set_timer{{server_due::submit}, {}});
}

void server::submit_gathered() {
  submit_is_due_ = false;
  if (records_.tracked->is_over_limit())
    records_.tracked->shrink([this](std::uint64_t id, const invalidation& what) { tell_invalidation(id, what); });
  for (const auto id : std::exchange(ending_, {}))
    if (auto* one = find(id))
      part_from(*one, "");
  tend_touched();
  submit_batches();
}

/// Under load there is a batch under way, and what comes gathers behind it; else it goes at once.
void server::submit_batches() {
  if (!has_peer_)
    return abandon_batches();
  submit_next(operation::command, commands_wait_until_, commands_alarm);
  submit_next(operation::query, queries_wait_until_, queries_alarm);
  if (auto stale = batcher_.next_stale())
    emit(std::move(*stale));
}

void server::submit_next(operation what, instant& waits_until, std::uint64_t alarm) {
  if (batcher_.has_few_behind_unanswered(what) && now() < waits_until) {
    alarms_.insert({waits_until, alarm}); // `wake` ends by submitting.
    return ask_for_alarm();
  }
  if (auto next = batcher_.next(what)) {
    alarms_.erase({waits_until, alarm});
    waits_until = now() + limits_.batch_wait;
    emit(std::move(*next));
  }
}

void server::handle(const submission_accepted& m) {
  batcher_.accepted(m.number);
  submit_batches();
}

void server::handle(const submission_answered& m) {
  batcher_.answered(m, [this](const request_batcher::delivery& part) {
    if (part.run.client == users_alarm) {
      records_.access.hear(users::read_answer(part.answers.at(part.first)).table, true);
      return ask_for_users_later();
    }
    if (auto* one = touch(part.run.client))
      one->core.hear_answers(part, one->replies.end());
    else if (part.run.client == memory_teller)
      records_.memory.hear_end();
    else if (part.run.first_sequence == farewell_sequence)
      farewells_.erase(part.run.client);
  });
  follow_users();
  tend_touched();
  submit_batches();
}

void server::handle(const submission_refused& m) {
  batcher_.refused(m, [this, &m](const operation_run& run) { refuse(run, m.why); });
  tend_touched();
  submit_batches();
}

void server::refuse(const operation_run& run, refusal why) {
  if (auto* one = touch(run.client))
    one->core.hear_refusal(run, why, one->replies.end());
  else if (run.client == users_alarm)
    ask_for_users_later();
  else if (run.client == memory_teller)
    records_.memory.hear_end();
  else if (run.first_sequence == farewell_sequence && farewells_.contains(run.client) && has_peer_)
    alarms_.emplace(now() + farewell_again_after, run.client), ask_for_alarm();
}

/// What follows the refused commands of a pipeline is refused as well, until nothing is left.
void server::abandon_batches() {
  while (batcher_.holds_any()) {
    batcher_.abandon([this](const operation_run& run, bool submitted) {
      refuse(run, submitted ? refusal::uncertain : refusal::stopped);
    });
    tend_touched();
  }
}

// -- clients that wait, and the clock --------------------------------------------------------------------------------

void server::set_alarm(client_connection& one) {
  auto when = one.core.wakes_at();
  if (const auto pause_ends = one.pace.wakes_at())
    when = std::min(when.value_or(instant::max()), *pause_ends);
  if (when == one.alarm)
    return;
  if (one.alarm)
    alarms_.erase({*one.alarm, one.id()});
  one.alarm = when;
  if (when)
    alarms_.emplace(*when, one.id());
  ask_for_alarm();
}

void server::ask_for_alarm() {
  const auto next = std::ranges::find_if(alarms_, [](const auto& each) { return each.second != memory_alarm; });
  if (next == alarms_.end() || (!wake_ups_.empty() && *wake_ups_.begin() <= next->first))
    return; // It looks again when it is woken.
  wake_ups_.insert(next->first);
  emit(action::set_timer{{server_due::alarm}, std::max(next->first - now(), duration::zero())});
}

void server::wake() {
  wake_ups_.erase(wake_ups_.begin(), wake_ups_.upper_bound(now()));
  while (!alarms_.empty() && alarms_.begin()->first <= now()) {
    const auto id = alarms_.begin()->second;
    alarms_.erase(alarms_.begin());
    if (id == clock_alarm) {
      look_at_clock();
    } else if (id == pause_alarm) {
      resume_all();
    } else if (id == idle_alarm) {
      end_idle();
    } else if (id == users_alarm) {
      ask_for_users();
    } else if (id == memory_alarm) {
      look_at_memory();
    } else if (id == release_alarm) {
      release_pages();
    } else if (auto* one = touch(id)) {
      one->alarm.reset();
      if (one->core.wakes_at().value_or(instant::max()) <= now()) // Else only a pause has ended.
        one->core.wake(one->replies.end());
    } else if (const auto last = farewells_.find(id); last != farewells_.end()) {
      say_farewell(id, last->second);
    }
  }
  tend_touched();
  submit_batches();
  ask_for_alarm();
}

bool server::unblock(std::uint64_t id, bool with_error) {
  auto* one = find(id);
  if (one == nullptr || !one->core.is_waiting())
    return false;
  touch(id);
  one->core.unblock(with_error, one->replies.end());
  submit_soon();
  return true;
}

void server::handle(const commands::waiting_news& news) {
  records_.access.hear(news.users, false);
  follow_users();
  if (news.is_new_state || news.keys)
    tell_changes(news);
  if (news.is_new_state) {
    auto ids = std::vector<std::uint64_t>{};
    for (const auto& [id, one] : connections_)
      if (one.core.is_waiting())
        ids.push_back(id);
    std::sort(ids.begin(), ids.end());
    for (const auto id : ids) {
      auto* one = touch(id);
      one->core.hear_change(nullptr, one->replies.end());
    }
  }
  for (const auto& each : news.changed)
    if (auto* one = each.home.node == home().node ? touch(each.client) : nullptr)
      one->core.hear_change(&each, one->replies.end());
  release_later(news.dropped);
  if (news.due) {
    clock_.hear_due(*news.due);
    look_at_clock();
  }
  tend_touched();
  submit_batches();
}

// -- the peer --------------------------------------------------------------------------------------------------------

/// Returns whether it will be told later; if not, it has been told that it cannot.
bool server::await_status(client_connection& one) {
  if (!has_peer_) {
    one.core.hear_no_status(one.replies.end());
    return false;
  }
  status_wanted_.push_back(one.id());
  if (!is_asking_)
    ask_state();
  return true;
}

/// One question for all who want to know.
void server::ask_state() {
  is_asking_ = true;
  status_asked_ = std::exchange(status_wanted_, {});
  emit(action::ask_state{});
}

void server::handle(const node_status& status) {
  is_asking_ = false;
  records_.log_window_bytes = status.peer.log_window_bytes;
  hear_role(status.peer.role == "leader");
  if (std::exchange(wants_memory_, false))
    tell_of_memory();
  for (const auto id : std::exchange(status_asked_, {}))
    if (auto* one = touch(id))
      one->core.hear_status(status, one->replies.end());
  tend_touched();
  submit_batches();
  if (!status_wanted_.empty() && !is_asking_)
    ask_state();
}

void server::handle(event::no_status) {
  is_asking_ = false;
  hear_role(false);
  tell_no_status(std::exchange(status_asked_, {}));
  if (!status_wanted_.empty() && !is_asking_) // Who asked meanwhile has waited no longer than may be.
    ask_state();
}

void server::tell_no_status(const std::vector<std::uint64_t>& whom) {
  for (const auto id : whom)
    if (auto* one = touch(id))
      one->core.hear_no_status(one->replies.end());
  tend_touched();
  submit_batches();
}

bool server::change_members(std::uint64_t client, const member_command& command) {
  if (has_peer_)
    emit(action::change_members{client, std::make_shared<prepared_change>(command.asks)});
  return has_peer_;
}

void server::handle(const event::member_reply& answer, client_connection& to) {
  to.core.hear_member_reply(answer.reply, to.replies.end());
  tend(to);
  submit_batches();
}

void server::handle(event::peer_lost) {
  has_peer_ = false;
  tell_no_status(std::exchange(status_wanted_, {}));
  abandon_batches();
}

} // namespace troupe::resp
