#include "app/connection/waiting_command.hpp"

#include "app/kv/command.hpp"
#include "messages/features.hpp"

namespace troupe::resp {

using commands::end_of_wait;

namespace {

/// A hundred years, in milliseconds. A longer timeout counts as none: its end would overflow the clock.
constexpr std::int64_t longest_timeout = std::int64_t{100} * 365 * 24 * 3600 * 1000;

std::string end_entry(const commands::waiter_id& who, end_of_wait why) {
  std::string entry;
  kv::append_opcode(entry, kv::opcode::end_wait);
  commands::append_end_of_wait(entry, who, why);
  return entry;
}

} // namespace

waiting_command::output waiting_command::step(const event& what, instant now) {
  if (const auto* m = std::get_if<answered>(&what))
    return handle(*m, now);
  if (const auto* m = std::get_if<not_answered>(&what))
    return handle(*m, now);
  if (std::holds_alternative<changed>(what))
    has_changed_ = true;
  else if (const auto* m = std::get_if<unblocked>(&what))
    end_ = m->with_error ? end_of_wait::unblocked : end_of_wait::timeout;
  else if (std::holds_alternative<dismissed>(what))
    is_dismissed_ = true;
  return advance(now);
}

waiting_command::output waiting_command::handle(const answered& m, instant now) {
  is_under_way_ = false;
  const auto answer = commands::read_wait_answer(m.answer);
  if (answer.what == commands::wait_answer::queued) {
    if (answer.timeout > 0 && answer.timeout < longest_timeout)
      deadline_ = began_ + std::chrono::milliseconds{answer.timeout};
    is_queued_ = true;
  } else if (answer.what == commands::wait_answer::unserved) {
    is_queued_ = is_uncertain_ = false;
  } else if (answer.what == commands::wait_answer::gone) {
    if ((is_queued_ || is_uncertain_) && !commands::can_be_undone(call_))
      return {{}, {}, refusal::uncertain}; // It may have run, and must not run again.
    is_queued_ = false;
    if (has_asked_to_wait_)
      ++who_.home.start; // All clients of this node arrive at the same new start number.
  } else {
    return {{}, std::string{is_dismissed_ ? std::string_view{} : m.answer}, {}};
  }
  return advance(now);
}

waiting_command::output waiting_command::handle(const not_answered& m, instant now) {
  is_under_way_ = false;
  is_uncertain_ = is_uncertain_ || m.why == refusal::uncertain;
  if (!is_queued_ && !is_uncertain_)
    return {{}, {}, m.why}; // Nothing was done.
  const auto since = end_ && deadline_ ? *deadline_ : began_;
  if (m.why == refusal::stopped || ((!is_queued_ || end_) && now > since + retry_timeout))
    return {{}, {}, refusal::uncertain};
  retry_at_ = now + retry_after;
  return advance(now);
}

/// Returns the next entry to submit, if an entry is needed and none is under way.
waiting_command::output waiting_command::advance(instant now) {
  if (is_under_way_)
    return {};
  if (is_dismissed_)
    return {{}, std::string{}, {}};
  if (retry_at_ && now < *retry_at_)
    return {};
  if (is_queued_ && !end_ && deadline_ && now >= *deadline_)
    end_ = end_of_wait::timeout;
  // Below level 2 the store forgets a reply that nobody fetches, and would then take a repeat for a new command.
  if (!is_queued_ && is_uncertain_ && !has_feature(level_, feature::kept_blocking_replies)
      && !commands::can_be_undone(call_))
    return {{}, {}, refusal::uncertain};
  const bool lost_an_answer = retry_at_.has_value();
  retry_at_.reset();
  if (is_queued_ && !end_ && !has_changed_ && !lost_an_answer)
    return {};
  is_under_way_ = true;
  has_changed_ = false;
  has_asked_to_wait_ = !is_queued_;
  return {is_queued_ ? end_entry(who_, end_.value_or(end_of_wait::served)) : entry(), {}, {}};
}

std::string waiting_command::entry() const {
  std::string entry;
  kv::append_opcode(entry, kv::opcode::wait);
  commands::append_wait(entry, who_, call_);
  return entry;
}

std::optional<instant> waiting_command::wakes_at() const {
  if (is_under_way_)
    return std::nullopt;
  return retry_at_ ? retry_at_ : deadline_;
}

std::string end_of_client(const commands::waiter_id& who) {
  return end_entry(who, end_of_wait::closed);
}

std::string receipt_of(const commands::waiter_id& who) {
  return end_entry(who, end_of_wait::received);
}

} // namespace troupe::resp
