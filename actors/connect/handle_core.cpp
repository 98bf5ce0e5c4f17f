#include "actors/connect/handle_core.hpp"

#include "messages/client_sessions.hpp"
#include "messages/mutant_names.hpp"
#include "messages/numbers.hpp"

#include <chrono>

namespace troupe {

namespace {

using entry_fate = handle_entry::fate;

bool is_verdict(const host_answer& answer, session_verdict which) {
  return !answer.refused && answer.content.starts_with(static_cast<char>(which));
}

/// Returns whether a resend would be refused again. A `not_ready` without a cause is a read's deadline.
bool is_lasting(const host_answer& answer) {
  return answer.refused == refusal::too_large || (answer.refused == refusal::not_ready && !answer.content.empty());
}

} // namespace

// -- requests --------------------------------------------------------------------------------------------------------

// While requests wait, a step comes every 100 ms. So a long gap is a pause of this process, and no fault of the hosts.
void handle_core::note_time(instant now) {
  if (now - std::exchange(now_, now) > std::chrono::seconds{2})
    resumed_at_ = now;
}

void handle_core::handle(handle_event::request&& request) {
  handle_entry entry{session_step::command, request.waiter, request.actor, std::move(request.content), now_};
  if (count_waiting() >= most_waiting)
    return finish(entry, entry_fate::skipped,
                  {refusal::busy, std::to_string(most_waiting) + " requests wait at this handle: nothing was done"});
  if (entry.content.size() > most_request_bytes)
    return finish(entry, entry_fate::skipped, {refusal::too_large, "a request has at most 32 MiB: nothing was done"});
  arrivals_.push_back({std::move(entry), request.signature});
}

void handle_core::handle(handle_event::actor_exited&& exit) {
  arrivals_.push_back({{session_step::exit, 0, exit.actor, std::move(exit.reason), now_}, std::nullopt});
}

// A host of another cluster may run another program, so its tags do not count.
void handle_core::follow_cluster() {
  if (hosts_.choose_cluster(count_waiting() > 0, now_)) {
    is_session_over_ = true;
    begin_attempt();
  }
  std::erase_if(programs_, [this](const auto& each) {
    const auto& [host, program] = each;
    if (!hosts_.is_own(host))
      return false;
    for (std::size_t i = 0; i < tags_.size(); ++i)
      if (!program.tags[i].empty())
        tags_[i] = program.tags[i];
    has_monitors_ = has_monitors_ || program.has_monitors;
    return has_status_ = true;
  });
}

void handle_core::sort_arrivals() {
  for (; !arrivals_.empty(); arrivals_.pop_front()) {
    auto& entry = arrivals_.front().entry;
    if (has_status_)
      sort(std::move(arrivals_.front()));
    else if (auto how = entry.waiter != 0 ? give_up(entry, entry.since) : outcome{})
      finish(entry, entry_fate::skipped, *std::move(how));
    else
      return;
  }
}

void handle_core::sort(unsorted next) {
  auto& [entry, signature] = next;
  if (entry.step == session_step::exit) {
    if (last_commands_.erase(entry.actor) > 0 && has_monitors_)
      commands_.add(std::move(entry));
    return;
  }
  if (signature && tags_.at(*signature).empty())
    return finish(entry, entry_fate::skipped,
                  {refusal::not_ready, "no host's program has " + signatures_[*signature] + ": nothing was done"});
  if (signature)
    entry.content.insert(0, tags_[*signature]);
  if (!is_read_message(entry.content)) {
    check_idle_session();
    auto& last = last_commands_[entry.actor];
    last = commands_.add(std::move(entry));
    return;
  }
  entry.step = session_step::read;
  const auto last = last_commands_.find(entry.actor);
  held_reads_.emplace(last != last_commands_.end() ? last->second : 0, std::move(entry));
}

// A command in an ended session would be uncertain if its host failed. So a step without effect goes first.
void handle_core::check_idle_session() {
  constexpr std::chrono::microseconds long_idle{client_sessions::timeout / 2};
  if (session_ != 0 && now_ - session_used_at_ >= long_idle && session_check_ < commands_.first())
    session_check_ = commands_.add({session_step::exit});
}

void handle_core::release_reads() {
  for (const auto awaited = commands_.first_awaited(); !held_reads_.empty() && held_reads_.begin()->first < awaited;) {
    auto entry = std::move(held_reads_.extract(held_reads_.begin()).mapped());
    entry.since = std::max(entry.since, commands_.progress_at);
    reads_.add(std::move(entry));
  }
}

void handle_core::finish(handle_entry& entry, entry_fate end, outcome how) {
  if (entry.waiter != 0)
    out_.replies.emplace_back(entry.waiter, std::move(how));
  sent_bytes_ -= entry.sent_bytes;
  entry = {.end = end};
}

outcome handle_core::outcome_of(const handle_entry& entry, refusal why, std::string_view cause) const {
  if (entry.copies == 0 || entry.step == session_step::read)
    return {why, std::string{cause}};
  return {refusal::uncertain, std::string{in_words(refusal::uncertain)} + ". " + hosts_.describe()};
}

std::optional<outcome> handle_core::give_up(const handle_entry& entry, instant since) const {
  since = std::max(since, resumed_at_);
  if (!hosts_.chosen() && hosts_.refuses(since, now_))
    return outcome_of(entry, refusal::not_ready, "nothing was done. " + hosts_.describe());
  if (now_ - since < timeout_)
    return std::nullopt;
  if (hindrance_.refused == refusal::busy)
    return outcome_of(entry, refusal::busy, hindrance_.answer);
  return outcome_of(entry, refusal::no_leader, "no host has served it in time: nothing was done. " + hosts_.describe());
}

void handle_core::end_overdue() {
  bool has_ended_sent = false;
  for (auto* line : {&commands_, &reads_}) {
    for (auto number = line->first_awaited(); number < line->end(); number = line->first_awaited()) {
      auto& entry = line->at(number);
      auto how = give_up(entry, std::max(entry.since, line->progress_at));
      if (!how)
        break;
      has_ended_sent = has_ended_sent || entry.sent_bytes > 0;
      finish(entry, entry_fate::skipped, *std::move(how));
    }
    line->trim();
  }
  if (has_ended_sent) {
    hosts_.move_on();
    begin_attempt();
  }
}

// Without a session there is no monitor to end, and nothing to close.
void handle_core::close_if_done() {
  for (; session_ == 0 && commands_.size() > 0 && commands_.at(commands_.first()).waiter == 0; commands_.trim())
    commands_.at(commands_.first()).end = entry_fate::skipped;
  if (!is_released_ || count_waiting() > commands_.size() || commands_.first_awaited() < commands_.end())
    return;
  if (!ends_at_ && session_ != 0) {
    ends_at_ = now_ + std::chrono::seconds{2};
    commands_.add({session_step::close, 0, 0, "its handle has ended"});
  }
  out_.has_ended = commands_.size() == 0 || now_ >= ends_at_;
}

// -- answers ---------------------------------------------------------------------------------------------------------

void handle_core::handle(handle_event::disconnected&& event) {
  hosts_.note_disconnected(event.host, std::move(event.why), now_);
  if (target_ == event.host)
    begin_attempt();
}

void handle_core::handle(handle_event::received event) {
  hosts_.note_life(event.host, now_);
  const auto message = decode_handle_message(event.bytes);
  if (const auto* status = std::get_if<host_status>(&message))
    receive(event.host, *status);
  else if (const auto* answers = std::get_if<std::vector<host_answer>>(&message))
    for (const auto& each : *answers)
      receive(each);
  commands_.trim();
  reads_.trim();
}

void handle_core::receive(std::size_t host, const host_status& status) {
  if (!hosts_.has_replied(host)) {
    if (status.tags.size() != tags_.size())
      return;
    if (!tags_.empty() && std::ranges::all_of(status.tags, &std::string_view::empty)) {
      out_.closes.push_back(host);
      return handle(handle_event::disconnected{
          host, {host_trouble::kind::wrong_host, "its replicated actor has none of this handle's requests"}});
    }
    programs_[host] = {{status.tags.begin(), status.tags.end()}, status.has_monitors};
  }
  hosts_.note_status(host, status, now_);
}

// An answer to any copy ends its request. A refusal describes one copy, so only the present attempt acts on it.
void handle_core::receive(const host_answer& answer) {
  const bool is_present = answer.to.attempt == attempt_;
  if (is_present && unanswered_ > 0)
    --unanswered_;
  if (answer.to.step == session_step::open)
    return receive_session(answer);
  auto& line = answer.to.step == session_step::read ? reads_ : commands_;
  auto* entry = line.find(answer.to.number);
  if (entry == nullptr)
    return;
  const bool is_unknown = is_verdict(answer, session_verdict::unknown_session);
  if (!answer.refused && !is_unknown && !is_verdict(answer, session_verdict::out_of_sequence)) {
    line.progress_at = now_;
    session_used_at_ = &line == &commands_ ? now_ : session_used_at_;
    next_pause_ = {};
    hindrance_ = {refusal::no_leader, {}};
    if (is_verdict(answer, session_verdict::reply_dropped))
      return finish(*entry, entry_fate::executed, {refusal::uncertain, "it has run, but its reply is lost"});
    return finish(*entry, entry_fate::executed, {std::nullopt, std::string{answer.content}});
  }
  if (answer.refused != refusal::uncertain && entry->copies > 0)
    --entry->copies;
  if (!is_present)
    return;
  sent_bytes_ -= std::exchange(entry->sent_bytes, 0);
  is_session_over_ = is_session_over_ || is_unknown;
  if (is_lasting(answer)) {
    line.progress_at = now_;
    finish(*entry, entry_fate::skipped, outcome_of(*entry, *answer.refused, answer.content));
  } else if (answer.refused) {
    note_failure(*answer.refused, answer.content);
  } else {
    has_failed_ = true;
  }
}

void handle_core::receive_session(const host_answer& answer) {
  const bool is_full = is_verdict(answer, session_verdict::table_full);
  if (session_ != 0)
    return;
  if (!answer.refused && !is_full) {
    number_reader in{answer.content};
    static_cast<void>(in.next());
    session_ = in.next();
    session_used_at_ = now_;
  } else if (answer.to.attempt != attempt_) {
    return;
  } else if (is_full || is_lasting(answer)) {
    const auto how = is_full ? outcome{refusal::busy,
                                       "the cluster has too many clients: nothing was done. Each client "
                                       "should keep one handle, and end it before it exits"}
                             : outcome{answer.refused, std::string{answer.content}};
    for (auto number = commands_.first(); number < commands_.end(); ++number)
      finish(commands_.at(number), entry_fate::skipped, how);
    is_opening_ = false;
  } else {
    note_failure(*answer.refused, answer.content);
  }
}

// A busy host is no worse than the others, since they all wait for one leader.
void handle_core::note_failure(refusal why, std::string_view cause) {
  hindrance_ = {why, std::string{cause}};
  if (!std::exchange(has_failed_, true) && why != refusal::busy)
    wants_other_host_ = true;
}

// -- sending ---------------------------------------------------------------------------------------------------------

void handle_core::handle(handle_event::flush) {
  using std::chrono::milliseconds;
  follow_cluster();
  sort_arrivals();
  end_overdue();
  if (has_failed_ && unanswered_ == 0) {
    if (wants_other_host_)
      hosts_.move_on();
    paused_until_ = now_ + next_pause_;
    next_pause_ = std::clamp<duration>(2 * next_pause_, milliseconds{5}, milliseconds{200});
    begin_attempt();
  }
  release_reads();
  auto due = watch_hosts();
  if (const auto host = hosts_.chosen(); host && target_ && target_ != host)
    begin_attempt();
  close_if_done();
  if (const auto host = hosts_.chosen(); host && !has_failed_ && now_ >= paused_until_)
    send_to(*host);
  if (count_waiting() > 0)
    due = std::min({due, now_ + milliseconds{100}, paused_until_ > now_ ? paused_until_ : due});
  if (due < timer_due_)
    out_.timer = timer_due_ = due;
}

instant handle_core::watch_hosts() {
  const auto monitored = has_monitors_ ? session_ : 0;
  auto [closes, lookups, dials, pings, due] = hosts_.step({count_waiting() > 0, monitored != 0, sent_bytes_}, now_);
  if (std::ranges::contains(closes, target_))
    begin_attempt();
  out_.closes = std::move(closes);
  out_.lookups = std::move(lookups);
  out_.dials = std::move(dials);
  for (const auto host : pings) {
    handle_ping ping{hosts_.is_foreign(host) ? 0 : monitored};
    if (!hosts_.has_replied(host))
      ping.signatures.assign(signatures_.begin(), signatures_.end());
    out_.messages.push_back({host, encode(ping)});
  }
  return due;
}

void handle_core::begin_attempt() {
  if (std::exchange(is_session_over_, false))
    leave_session();
  for (auto* line : {&commands_, &reads_}) {
    for (auto number = line->first(); number < line->window_end(); ++number)
      line->at(number).sent_bytes = 0;
    line->next_to_send = line->first();
  }
  ++attempt_;
  target_.reset();
  unanswered_ = sent_bytes_ = 0;
  is_opening_ = has_failed_ = wants_other_host_ = false;
}

// The next session knows no reply of this one. So a command goes on only if none of its copies can have run.
void handle_core::leave_session() {
  session_ = 0;
  for (auto number = commands_.first(); number < commands_.window_end(); ++number) {
    auto& entry = commands_.at(number);
    const bool may_have_run = entry.step == session_step::command && entry.copies > 0;
    if (entry.end == entry_fate::executed || (may_have_run && !TROUPE_MUTANT(resends_in_new_session)))
      finish(entry, entry_fate::skipped, {refusal::uncertain, "it may have run before its session ended"});
  }
  commands_.trim();
}

void handle_core::send_to(std::size_t host) {
  std::string bytes;
  add_requests(reads_, bytes);
  if (session_ != 0) {
    add_requests(commands_, bytes);
  } else if (commands_.size() > 0 && !std::exchange(is_opening_, true)) {
    add_request(bytes, attempt_, {session_step::open, 0, commands_.first(), commands_.first()});
    ++unanswered_;
  }
  if (bytes.empty())
    return;
  target_ = host;
  out_.messages.push_back({host, std::move(bytes)});
}

void handle_core::add_requests(request_line& line, std::string& bytes) {
  constexpr std::size_t most_sent_bytes = std::size_t{2} << 20;
  for (auto& number = line.next_to_send; number < line.window_end(); ++number) {
    auto& entry = line.at(number);
    const bool is_behind_check = number > session_check_ && line.first() <= session_check_;
    const bool must_wait = &line == &commands_ && (entry.end == entry_fate::skipped || is_behind_check);
    if (must_wait || (sent_bytes_ >= most_sent_bytes && number != line.first()))
      return;
    if (entry.end != entry_fate::open)
      continue;
    add_request(bytes, attempt_, {entry.step, session_, number, commands_.first(), entry.actor, entry.content});
    ++entry.copies;
    ++unanswered_;
    sent_bytes_ += entry.sent_bytes = entry.content.size() + 1;
  }
}

} // namespace troupe
