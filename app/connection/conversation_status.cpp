// What only the peer or the clock can tell: INFO, ROLE, TROUPE STATUS, WAIT and DEBUG SLEEP. And what is told of a
// client.
#include "app/admin/member_commands.hpp"
#include "app/admin/peer_replies.hpp"
#include "app/connection/conversation.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/reply.hpp"

#include <algorithm>
#include <cstdlib>

namespace troupe::resp {

/// Keeps a place for a reply that will come.
void conversation::hold_place(awaits what) {
  auto& place = slots_.emplace_back();
  place.what = what;
  place.resp3 = session_.resp3;
  place.is_muted = session_.gets_no_reply();
  place.mark = watch_.take(taking_, nullptr);
}

void conversation::ask_status(const command_description& command, std::span<const std::string_view> arguments,
                              output& out) {
  if (command.what == verb::troupe && is_word(arguments[1], "help")) {
    scratch_.clear();
    commands::reply_writer reply{scratch_, session_.resp3};
    tell_troupe_help(reply);
    return say(scratch_, out);
  }
  if (command.what == verb::troupe && is_word(arguments[1], "transfer"))
    return ask_handover(arguments, out);
  if (command.what == verb::troupe && is_word(arguments[1], "reads"))
    return choose_reads(arguments, out);
  hold_place(command.what == verb::info ? awaits::info : command.what == verb::role ? awaits::role : awaits::json);
  auto& text = slots_.back().text;
  if (command.what == verb::info)
    for (const auto section : arguments.subspan(1))
      text += lower_case(section) + " ";
  held_reply_bytes_ += text.size();
  status_wanted_ = true;
}

/// TROUPE TRANSFER: whether the node leads, and can hand that over, its peer's state tells.
void conversation::ask_handover(std::span<const std::string_view> arguments, output& out) {
  const auto to = arguments.size() > 2 ? strict_integer(arguments[2]) : std::int64_t{0};
  if (!to || *to < 0 || (arguments.size() > 2 && *to == 0))
    return say_error("ERR TROUPE TRANSFER takes the id of a member, or none for any that can lead", out);
  hold_place(awaits::handover);
  slots_.back().text = std::to_string(*to);
  held_reply_bytes_ += slots_.back().text.size();
  status_wanted_ = true;
}

void conversation::choose_reads(std::span<const std::string_view> arguments, output& out) {
  constexpr std::int64_t most_age = 86'400'000;
  const auto age =
      arguments.size() == 4 && is_word(arguments[2], "stale") ? strict_integer(arguments[3]) : std::nullopt;
  if (age && *age >= 0 && *age <= most_age)
    session_.reads = {read_policy::kind::stale, std::chrono::milliseconds{*age}};
  else if (arguments.size() == 3 && is_word(arguments[2], "linearizable"))
    session_.reads = {read_policy::kind::local};
  else
    return reject("ERR TROUPE READS takes LINEARIZABLE, or STALE and 0 to 86400000 milliseconds", out);
  watch_.answered_at_once(taking_, reply::ok, session_, *around_);
  say(reply::ok, out);
}

bool conversation::take_member_command(std::span<const std::string_view> arguments, output& out) {
  if (!slots_.empty())
    return false;
  const auto command = read_member_command(arguments, *records_, session_.resp3);
  if (!command.reply.empty()) {
    watch_.answered_at_once(taking_, command.reply, session_, *around_);
    say(command.reply, out);
  } else if (!around_->change_members(session_.who.id, command)) {
    reject(refusal_text(refusal::stopped, true), out);
  } else {
    const auto shown = without_secrets(arguments);
    taking_ = {taking_.number, shown, {}}; // For SLOWLOG.
    hold_place(awaits::members);
    taking_.arguments = arguments;
    awaits_members_ = true;
  }
  return true;
}

void conversation::hear_member_reply(std::string_view reply, output& out) {
  if (std::exchange(awaits_members_, false) && !slots_.empty()) {
    watch_.answered(slots_.front().mark, reply, session_, *around_);
    hold(slots_.front(), reply);
  }
  go_on(out);
}

bool conversation::take_timed(const command_description& command, std::span<const std::string_view> arguments,
                              output& out) {
  const auto now = around_->now();
  if (command.what == verb::debug) {
    const auto seconds = std::clamp(std::strtod(std::string{arguments[2]}.c_str(), nullptr), 0.0, 1e6);
    const auto until = now + std::chrono::duration_cast<duration>(std::chrono::duration<double>{seconds});
    timed_.emplace(until);
    records_->paused.all_until = std::max(records_->paused.all_until, until);
    around_->pause_changed();
    hold_place(awaits::time);
    return true;
  }
  if (!slots_.empty())
    return false; // What it waits for is not answered yet.
  const auto wanted = strict_integer(arguments[1]);
  const auto time = strict_integer(arguments[2]);
  if (!wanted || !time || *time < 0) {
    reject(wrong_wait(wanted, time), out);
    return true;
  }
  constexpr auto most = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::hours{24 * 365}).count();
  timed_.emplace(static_cast<std::uint64_t>(std::max<std::int64_t>(*wanted, 0)),
                 *time == 0 ? std::nullopt : std::optional{now + std::chrono::milliseconds{std::min(*time, most)}},
                 records_->voters());
  hold_place(awaits::time);
  if (timed_->is_over(now))
    end_timed(out);
  else
    status_wanted_ = true;
  return true;
}

void conversation::end_timed(output& out) {
  auto& place = slots_.back();
  scratch_.clear();
  if (timed_->is_wait())
    reply::append_integer(scratch_, static_cast<std::int64_t>(timed_->found()));
  else
    scratch_ = reply::ok;
  if (timed_->is_wait())
    place.mark.taken_at = records_->present; // To wait is not to be slow.
  watch_.answered(place.mark, scratch_, session_, *around_);
  timed_.reset();
  hold(place, scratch_);
  say_ready(out);
}

void conversation::wake(output& out) {
  if (waiting_)
    follow(waiting_command::time_passed{}, out);
  else if (timed_ && timed_->is_over(around_->now()))
    end_timed(out);
  else if (timed_ && timed_->is_wait())
    status_wanted_ = true;
  else if (upload_)
    upload_->wake();
  go_on(out);
}

void conversation::hear_status(const node_status& status, output& out) {
  transaction_.hear_status(&status);
  for (auto& place : slots_) {
    if (place.what == awaits::handover) {
      const peer_id to{static_cast<std::uint64_t>(*strict_integer(place.text))};
      scratch_.clear();
      if (const auto why = why_no_handover(status.peer, to); !why.empty())
        reply::append_error(scratch_, why);
      else
        scratch_ = reply::ok;
      if (scratch_ == reply::ok)
        around_->hand_over(to);
      watch_.answered(place.mark, scratch_, session_, *around_);
      hold(place, scratch_);
      continue;
    }
    if (place.what != awaits::info && place.what != awaits::json && place.what != awaits::role)
      continue;
    const auto what = place.what;
    scratch_.clear();
    auto reply = commands::reply_writer{scratch_, place.resp3};
    tell_status(reply,
                what == awaits::info       ? verb::info
                    : what == awaits::json ? verb::troupe
                                           : verb::role,
                place.text, status, *records_, around_->unix_time());
    watch_.answered(place.mark, scratch_, session_, *around_);
    hold(place, scratch_);
  }
  if (timed_ && timed_->is_wait()) {
    timed_->hear(status.peer, around_->now());
    if (timed_->is_over(around_->now()))
      end_timed(out);
  }
  go_on(out);
}

void conversation::hear_no_status(output& out) {
  transaction_.hear_status(nullptr);
  for (auto& place : slots_)
    if (place.what == awaits::info || place.what == awaits::json || place.what == awaits::role
        || place.what == awaits::handover) {
      scratch_.clear();
      reply::append_error(scratch_, refusal_text(refusal::stopped, false));
      watch_.answered(place.mark, scratch_, session_, *around_);
      hold(place, scratch_);
    }
  if (timed_ && timed_->is_wait())
    end_timed(out);
  go_on(out);
}

std::string conversation::description() const {
  const auto seconds_since = [now = around_->now()](instant then) {
    return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(now - then).count());
  };
  const auto& who = session_.who;
  auto flags = std::string{};
  flags += session_.is_monitor ? "O" : "";
  flags += transaction_.is_open() ? "x" : "";
  flags += waiting_ || timed_ ? "b" : "";
  flags += session_.caching ? "t" : "";
  flags += session_.caching && session_.caching->is_broken ? "R" : "";
  flags += session_.caching && session_.caching->mode().is_broadcast ? "B" : "";
  flags += session_.is_kept ? "e" : "";
  auto text = "id=" + std::to_string(who.id) + " addr=" + who.address + " laddr=" + who.local_address;
  text += " fd=" + std::to_string(who.id) + " name=" + session_.name + " age=" + seconds_since(who.since);
  text += " idle=" + seconds_since(std::max(last_heard_, who.since)) + " flags=" + (flags.empty() ? "N" : flags);
  text += " db=" + std::to_string(session_.database) + " sub=0 psub=0 ssub=0 multi=";
  text += transaction_.is_open() ? std::to_string(transaction_.queued().size()) : "-1";
  text += " qbuf=" + std::to_string(input_bytes())
      + " qbuf-free=0 argv-mem=0 multi-mem=" + std::to_string(transaction_.bytes());
  text += " obl=" + std::to_string(unsent_bytes_) + " oll=" + std::to_string(slots_.size())
      + " omem=" + std::to_string(held_reply_bytes_);
  text += " tot-mem=" + std::to_string(input_bytes() + transaction_.bytes() + output_bytes());
  text += " events=r cmd=" + name_of_number(taking_.number) + " user=" + session_.as.user
      + " redir=" + std::to_string(redirect_of(session_));
  text += session_.resp3 ? " resp=3" : " resp=2";
  return text + " lib-name=" + session_.library_name + " lib-ver=" + session_.library_version + "\n";
}

} // namespace troupe::resp
