#include "actors/peer/policies/log_clock.hpp"

#include "messages/log_offsets.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace troupe {

// A request may have waited in a socket, which makes its time seem behind. A leader's time can only run 1 % slow.
void log_clock::follow(term_number term, std::int64_t time, std::int64_t own_error, instant now) {
  const auto slowdown = take_slowdown(now);
  const auto sample = time - microseconds_at(now);
  const bool is_same_leader = std::exchange(followed_, term) == term && base_;
  base_ = time != 0 ? std::optional{is_same_leader ? std::max(sample, *base_ - slowdown) : sample} : std::nullopt;
  own_error_ = own_error;
  ahead_ = least_time_ = 0;
  is_elapsed_ = false;
}

void log_clock::note_clock_offset(std::int64_t offset) {
  if (std::exchange(has_clock_offset_, true))
    return;
  clocks.set_shift(offset);
  agreed_.reset();
}

bool log_clock::follows_wall(std::int64_t last_time) const {
  return has_wall_ && (!keeps_elapsed_ || has_clock_offset_ || last_time >= earliest_wall_time);
}

// A new log's first entry may precede the setting of the clock. Its time must not pass for elapsed time then.
void log_clock::begin_term(std::int64_t last_time, instant now, bool is_log_empty) {
  least_time_ = keeps_elapsed_ && is_log_empty ? earliest_wall_time : last_time;
  is_elapsed_ = !follows_wall(least_time_);
  has_sent_clock_offset_ = false;
  const auto least = least_time_ - microseconds_at(now);
  if (is_elapsed_ || (base_ && *base_ < least))
    base_ = least;
  own_error_.reset();
  corrected_at_ = now;
}

log_clock::output log_clock::step(const context& leader, instant now) {
  if (!has_wall_)
    return {};
  agreed_ = TROUPE_MUTANT(trusts_leader_clock) ? clocks.of(self_, now) : clocks.agreed(leader.members, now);
  // An entry that is not applied yet may hold the clock offset. Without it, log time would jump later, or far too much.
  const bool began_elapsed = least_time_ > 0 && least_time_ < earliest_wall_time;
  if (began_elapsed && !has_clock_offset_ && leader.may_have_clock_offset && !leader.knows_offset)
    return {false};
  if (is_elapsed_ && !has_clock_offset_)
    return {.clock_offset = find_clock_offset(leader)};
  if (std::exchange(is_elapsed_, false) && !has_sent_clock_offset_)
    base_.reset(); // An earlier leader's offset counts, and time has passed without a leader since.
  if (!base_ && !set(leader, now))
    return {false};
  correct(now);
  const auto ahead = agreed_ ? *base_ - offset_.value_or(0) - agreed_->most : 0;
  ahead_ = ahead > clock_tolerance && leader.knows_offset ? ahead : 0;
  if (ahead <= clock_tolerance || !offset_)
    return {};
  if (!leader.knows_offset)
    return {false};
  return {true, *base_ - agreed_time()};
}

// Returns this peer's wall clock minus its monotonic clock, as far as a majority agrees with that.
std::int64_t log_clock::agreed_time() const {
  return std::clamp(clocks.own(), std::min(agreed_->least, agreed_->most), agreed_->most);
}

// Commands need not wait for this entry: elapsed time and the shifted wall clock agree while this peer leads.
std::optional<std::int64_t> log_clock::find_clock_offset(const context& leader) {
  if (!leader.may_add_clock_offset || !leader.knows_offset || !agreed_ || std::exchange(has_sent_clock_offset_, true))
    return std::nullopt;
  return *base_ - offset_.value_or(0) - agreed_time();
}

// A later jump would expire keys early, so commands wait for the best start that is near.
// For example, a new leader's clock shows 11:00, and both followers' show 12:00. Suppose it started at 11:00.
// A key with ten minutes to live would expire when their reports move log time to 12:00. So it awaits them first.
// If the clocks still disagree, a later one would expire keys for good. So log time starts from the earlier ones.
// Log time never starts before the last entry's time.
bool log_clock::set(const context& leader, instant now) {
  if ((may_have_offset_ && !leader.knows_offset)
      || (!agreed_ && leader.may_wait && !clocks.is_complete(leader.members, now)))
    return false;
  const auto own = clocks.own();
  const auto start = agreed_ ? std::max(agreed_->least, std::min(own, agreed_->most))
                             : clocks.reached(leader.members, now).value_or(own);
  base_ = std::max(start + offset_.value_or(0), std::max(leader.last_time, least_time_) - microseconds_at(now));
  return true;
}

// Returns 1 % of the time since the last call.
std::int64_t log_clock::take_slowdown(instant now) {
  constexpr auto per_microsecond = std::chrono::microseconds{100};
  const auto allowed = (now - corrected_at_) / per_microsecond;
  corrected_at_ += allowed * per_microsecond;
  return allowed;
}

// Log time jumps only to a time that a majority has certainly reached. Where it is ahead, it runs 1 % slow.
// For example, one of three clocks jumps a day ahead. Log time ignores it, so no key expires early.
void log_clock::correct(instant now) {
  const auto allowed = take_slowdown(now);
  if (!agreed_)
    return;
  const auto offset = offset_.value_or(0);
  const auto slowed = std::min(*base_, std::max(agreed_->most + offset, *base_ - allowed));
  base_ = std::max(slowed, agreed_->least + offset);
}

std::int64_t log_clock::stamp(std::int64_t last_time, instant now) const {
  return base_ ? std::max(last_time, *base_ + microseconds_at(now)) : std::max(last_time, least_time_);
}

std::optional<std::int64_t> log_clock::machine_time(instant now) const {
  return base() ? std::optional{*base_ + microseconds_at(now) - offset_.value_or(0)} : std::nullopt;
}

std::int64_t log_clock::error_of(peer_id id, instant now) const {
  if (own_error_)
    return id == self_ ? *own_error_ : 0;
  const auto its = clocks.of(id, now);
  if (!its || !base())
    return 0;
  const auto machine = *base_ - offset_.value_or(0);
  const auto error = its->ahead_of(agreed_.value_or(clock_range{machine, machine}));
  return std::abs(error) > clock_tolerance ? error : 0;
}

} // namespace troupe
