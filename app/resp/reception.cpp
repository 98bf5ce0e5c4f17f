#include "app/resp/reception.hpp"

#include "app/kv/command.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// That a client is gone is said again after this, if it was not heard.
constexpr auto farewell_again_after = std::chrono::seconds{1};

} // namespace

reception::reception(const reception_limits& limits, outside& around)
    : limits_{limits}, outside_{&around}, book_{limits.gather} {}

// -- connections -----------------------------------------------------------------------------------------------------

guest& reception::let_in(client_identity who, std::int64_t line) {
  const auto id = who.id;
  surroundings& around = *this;
  ++records_.seen.connections;
  const auto [at, is_new] = guests_.try_emplace(id, std::move(who), line, limits_.each, book_, around);
  TROUPE_ASSERT(is_new, "no two clients have the same id");
  return at->second;
}

guest* reception::find(std::uint64_t id) {
  const auto at = guests_.find(id);
  return at == guests_.end() ? nullptr : &at->second;
}

void reception::hear(guest& from, std::string_view bytes) {
  if (from.leaving)
    return;
  look_at_time();
  records_.seen.input_bytes += bytes.size();
  from.mind.hear(bytes, from.replies.end());
  tend(from);
  // Whoever holds most makes room: commands that never end cannot keep out those that do.
  while (input_bytes_ > limits_.together.input_bytes)
    dismiss(holder_of_most(&guest::input_bytes),
            "BUSY too much input of all clients is waiting; what follows was not carried out, try again later");
  submit_soon();
}

void reception::hear_taken(guest& by, std::size_t bytes) {
  look_at_time();
  records_.seen.output_bytes += bytes;
  by.has_taken = true;
  by.replies.written(bytes);
  by.mind.taken(bytes, by.replies.end());
  tend(by);
  submit_lots();
}

void reception::look_at_waiting() {
  const auto looked_at = std::exchange(watched_, {});
  for (const auto id : looked_at) {
    auto* one = find(id);
    if (one == nullptr)
      continue;
    one->is_watched = false;
    if (one->leaving || !one->mind.waits_for_its_reader())
      continue;
    const auto is_stuck = !one->has_taken && !one->is_read && outside_->has_unread_input(*one);
    if (is_stuck && output_bytes_ < limits_.together.output_bytes / 2)
      one->mind.keep_more(one->replies.end());
    tend(*one); // Watches it again if it still waits.
  }
  submit_lots();
}

void reception::hear_end(guest& of) {
  of.silent = true;
  of.mind.hear_end();
  tend(of);
}

void reception::part_from_all() {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, one] : guests_)
    ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  for (const auto id : ids)
    if (auto* one = find(id)) {
      one->mind.hear_end();
      tend(*one);
    }
}

void reception::forget(const guest& whom) {
  const auto id = whom.id();
  auto& one = guests_.at(id);
  count(one, 0, 0);
  if (one.alarm)
    alarms_.erase({*one.alarm, id});
  records_.monitors -= one.mind.about().is_monitor ? 1 : 0;
  const auto farewell = one.mind.farewell();
  guests_.erase(id);
  if (!farewell.empty() && has_peer_) {
    say_farewell(id, farewells_[id] = farewell);
    submit_soon();
  }
}

void reception::dismiss(guest& whom, std::string_view error) {
  whom.mind.dismiss(error, whom.replies.end());
  tend(whom);
}

/// Does what a conversation wants done after it has heard something. The guest may be gone then.
void reception::tend(guest& one) {
  one.touched = false;
  set_alarm(one);
  outside_->say(one);
  count(one, one.mind.input_bytes(), one.mind.output_bytes());
  if (output_bytes_ > limits_.together.output_bytes && !make_room(one))
    return;
  if (one.mind.is_stuck())
    return part_from(one, "it does not take its replies");
  if (one.mind.wants_status() && !await_status(one))
    return tend(one); // It has been told at once.
  if (one.mind.is_over())
    return take_leave(one);
  if (one.mind.waits_for_its_reader())
    watch(one);
  if (one.mind.wants_input() == one.is_read)
    return;
  one.is_read = !one.is_read;
  outside_->listen(one, one.is_read);
}

void reception::watch(guest& one) {
  if (std::exchange(one.is_watched, true))
    return;
  one.has_taken = false;
  if (watched_.empty())
    outside_->look_later();
  watched_.push_back(one.id());
}

/// Once per connection, however many answers came for it.
void reception::tend_touched() {
  for (const auto id : std::exchange(touched_, {}))
    if (auto* one = find(id))
      tend(*one);
}

guest* reception::touch(std::uint64_t id) {
  auto* one = find(id);
  if (one != nullptr && !std::exchange(one->touched, true))
    touched_.push_back(id);
  return one;
}

void reception::count(guest& one, std::size_t input_bytes, std::size_t output_bytes) {
  input_bytes_ = input_bytes_ - one.input_bytes + input_bytes;
  one.input_bytes = input_bytes;
  output_bytes_ = output_bytes_ - one.output_bytes + output_bytes;
  one.output_bytes = output_bytes;
}

/// Of equals the one that came first, so that the order of the map does not matter.
guest& reception::holder_of_most(std::size_t guest::*bytes) {
  const auto most = std::max_element(guests_.begin(), guests_.end(), [bytes](const auto& a, const auto& b) {
    return std::pair{a.second.*bytes, b.first} < std::pair{b.second.*bytes, a.first};
  });
  return most->second;
}

/// Hangs up on those who have most of the replies that nobody takes, until the others have room. Returns whether
/// `present` is still there.
bool reception::make_room(const guest& present) {
  const auto id = present.id();
  while (output_bytes_ > limits_.together.output_bytes)
    part_from(holder_of_most(&guest::output_bytes), "replies of all clients exceed their bound");
  return guests_.contains(id);
}

void reception::take_leave(guest& one) {
  if (!std::exchange(one.leaving, true))
    outside_->last_word_said(one);
  if (one.mind.unsent_bytes() > 0)
    return;
  if (one.silent || !outside_->last_word_out(one))
    part_from(one, "");
}

void reception::part_from(const guest& one, std::string_view why) {
  outside_->part_from(one, why);
  forget(one);
}

// -- operations ------------------------------------------------------------------------------------------------------

/// Many connections may have said something by now: it goes as one lot.
void reception::submit_soon() {
  if (book_.holds_any())
    return_soon();
}

void reception::return_soon() {
  if (!std::exchange(submit_is_due_, true))
    outside_->remind();
}

void reception::submit_gathered() {
  submit_is_due_ = false;
  if (records_.tracked->is_over_limit())
    records_.tracked->shrink([this](std::uint64_t id, const invalidation& what) { tell_invalidation(id, what); });
  for (const auto id : std::exchange(ending_, {}))
    if (const auto* one = find(id))
      part_from(*one, "");
  tend_touched();
  submit_lots();
}

/// Under load there is a lot under way, and what comes gathers behind it; else it goes at once.
void reception::submit_lots() {
  if (!has_peer_)
    return abandon_lots();
  submit_next(operation::command, commands_wait_until_, commands_alarm);
  submit_next(operation::query, queries_wait_until_, queries_alarm);
  if (auto stale = book_.next_stale())
    outside_->hand_in(std::move(*stale));
}

void reception::submit_next(operation what, instant& waits_until, std::uint64_t alarm) {
  if (book_.has_few_behind_unanswered(what) && now() < waits_until) {
    alarms_.insert({waits_until, alarm}); // `wake` ends by submitting.
    return ask_for_alarm();
  }
  if (auto next = book_.next(what)) {
    alarms_.erase({waits_until, alarm});
    waits_until = now() + limits_.batch_wait;
    outside_->hand_in(std::move(*next));
  }
}

void reception::hear_accepted(const submission_accepted& m) {
  book_.accepted(m.number);
  submit_lots();
}

void reception::hear_answers(const submission_answered& m) {
  look_at_time();
  book_.answered(m, [this](const lot_book::delivery& part) {
    if (part.run.client == users_alarm) {
      records_.access.hear(users::read_answer(part.answers.at(part.first)).table, true);
      return ask_for_users_later();
    }
    if (auto* one = touch(part.run.client))
      one->mind.hear_answers(part, one->replies.end());
    else if (part.run.client == memory_teller)
      records_.memory.hear_end();
    else if (part.run.first_sequence == farewell_sequence)
      farewells_.erase(part.run.client);
  });
  follow_users();
  tend_touched();
  submit_lots();
}

void reception::hear_refusal(const submission_refused& m) {
  look_at_time();
  book_.refused(m, [this, &m](const operation_run& run) { refuse(run, m.why); });
  tend_touched();
  submit_lots();
}

void reception::refuse(const operation_run& run, refusal why) {
  if (auto* one = touch(run.client))
    one->mind.hear_refusal(run, why, one->replies.end());
  else if (run.client == users_alarm)
    ask_for_users_later();
  else if (run.client == memory_teller)
    records_.memory.hear_end();
  else if (run.first_sequence == farewell_sequence && farewells_.contains(run.client) && has_peer_)
    alarms_.emplace(now() + farewell_again_after, run.client), ask_for_alarm();
}

/// What follows the refused commands of a pipeline is refused as well, until nothing is left.
void reception::abandon_lots() {
  while (book_.holds_any()) {
    book_.abandon([this](const operation_run& run, bool submitted) {
      refuse(run, submitted ? refusal::uncertain : refusal::stopped);
    });
    tend_touched();
  }
}

// -- clients that wait, and the clock --------------------------------------------------------------------------------

void reception::set_alarm(guest& one) {
  const auto when = one.mind.wakes_at();
  if (when == one.alarm)
    return;
  if (one.alarm)
    alarms_.erase({*one.alarm, one.id()});
  one.alarm = when;
  if (when)
    alarms_.emplace(*when, one.id());
  ask_for_alarm();
}

void reception::ask_for_alarm() {
  if (alarms_.empty() || (!wake_ups_.empty() && *wake_ups_.begin() <= alarms_.begin()->first))
    return; // It looks again when it is woken.
  wake_ups_.insert(alarms_.begin()->first);
  outside_->wake_at(alarms_.begin()->first);
}

void reception::wake() {
  look_at_time();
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
    } else if (auto* one = touch(id)) {
      one->alarm.reset();
      one->mind.wake(one->replies.end());
    } else if (const auto last = farewells_.find(id); last != farewells_.end()) {
      say_farewell(id, last->second);
    }
  }
  tend_touched();
  submit_lots();
  ask_for_alarm();
}

bool reception::unblock(std::uint64_t id, bool with_error) {
  auto* one = find(id);
  if (one == nullptr || !one->mind.is_waiting())
    return false;
  touch(id);
  one->mind.unblock(with_error, one->replies.end());
  submit_soon();
  return true;
}

std::size_t reception::waiting() const {
  return static_cast<std::size_t>(
      std::count_if(guests_.begin(), guests_.end(), [](const auto& each) { return each.second.mind.is_waiting(); }));
}

void reception::hear_news(const commands::waiting_news& news) {
  look_at_time();
  records_.access.hear(news.users, false);
  follow_users();
  if (news.is_new_state || news.keys)
    tell_changes(news);
  if (news.is_new_state) {
    auto ids = std::vector<std::uint64_t>{};
    for (const auto& [id, one] : guests_)
      if (one.mind.is_waiting())
        ids.push_back(id);
    std::sort(ids.begin(), ids.end());
    for (const auto id : ids) {
      auto* one = touch(id);
      one->mind.hear_change(nullptr, one->replies.end());
    }
  }
  for (const auto& each : news.changed)
    if (auto* one = each.home.node == home().node ? touch(each.client) : nullptr)
      one->mind.hear_change(&each, one->replies.end());
  if (news.due) {
    clock_.hear_due(*news.due);
    look_at_clock();
  }
  tend_touched();
  submit_lots();
}

// -- the peer --------------------------------------------------------------------------------------------------------

/// Returns whether it will be told later; if not, it has been told that it cannot.
bool reception::await_status(guest& one) {
  if (!has_peer_) {
    one.mind.hear_no_status(one.replies.end());
    return false;
  }
  status_wanted_.push_back(one.id());
  if (!is_asking_)
    ask_state();
  return true;
}

/// One question for all who want to know.
void reception::ask_state() {
  is_asking_ = true;
  status_asked_ = std::exchange(status_wanted_, {});
  outside_->ask_state();
}

void reception::hear_status(const node_status& status) {
  look_at_time();
  is_asking_ = false;
  records_.log_window_bytes = status.peer.log_window_bytes;
  hear_role(status.peer.role == "leader");
  if (std::exchange(wants_memory_, false))
    tell_of_memory();
  for (const auto id : std::exchange(status_asked_, {}))
    if (auto* one = touch(id))
      one->mind.hear_status(status, one->replies.end());
  tend_touched();
  submit_lots();
  if (!status_wanted_.empty() && !is_asking_)
    ask_state();
}

void reception::hear_no_status() {
  look_at_time();
  is_asking_ = false;
  hear_role(false);
  tell_no_status(std::exchange(status_asked_, {}));
  if (!status_wanted_.empty() && !is_asking_) // Who asked meanwhile has waited no longer than may be.
    ask_state();
}

void reception::tell_no_status(const std::vector<std::uint64_t>& whom) {
  for (const auto id : whom)
    if (auto* one = touch(id))
      one->mind.hear_no_status(one->replies.end());
  tend_touched();
  submit_lots();
}

void reception::hear_member_reply(std::uint64_t client, std::string_view reply) {
  look_at_time();
  if (auto* one = touch(client))
    one->mind.hear_member_reply(reply, one->replies.end());
  tend_touched();
  submit_lots();
}

void reception::lose_peer() {
  has_peer_ = false;
  tell_no_status(std::exchange(status_wanted_, {}));
  abandon_lots();
}

} // namespace troupe::resp
