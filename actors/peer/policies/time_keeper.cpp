#include "actors/peer/policies/time_keeper.hpp"

#include "messages/application.hpp"
#include "messages/features.hpp"
#include "messages/log_offsets.hpp"
#include "messages/single_entry.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

// The follower made its stamp before the leader read it. So the result is never later than the confirmation was.
leader_times follower_clock::times(std::optional<instant> confirmed_at) const {
  leader_times result{.clock_error = error};
  if (confirmed_at && stamp != 0)
    result.confirmed =
        stamp + static_cast<std::uint64_t>((*confirmed_at - stamp_read_at) / std::chrono::nanoseconds{1});
  return result;
}

time_keeper::time_keeper(raft_state& peer, leader_log& log) : peer_{peer}, log_{log} {
  peer_.clock.begin_term(peer_.log.last_time(), peer_.now, before_term_ == log_index{});
}

// Commands wait while the time is set back: a deadline by the right time would have passed at once.
bool time_keeper::keep(bool may_append) {
  if (peer_.applied < sets_back_at_)
    return false;
  const bool knows_offset = peer_.applied > before_term_ || !peer_.options.term_start_no_op;
  const bool may_wait = peer_.now < began_at_ + peer_.options.times.heartbeat;
  const bool may_have_clock_offset = has_feature(level_in(peer_.levels.own.promised), feature::clock_offsets);
  // Without the entry that opens a term, a later leader could not wait until it has applied the clock offset.
  const bool may_add_clock_offset =
      may_append && has_feature(peer_.levels.in_force, feature::clock_offsets) && peer_.options.term_start_no_op;
  const auto time = peer_.clock.step(
      {peer_.members(), peer_.log.last_time(), knows_offset, may_wait, may_have_clock_offset, may_add_clock_offset},
      peer_.now);
  if (time.clock_offset)
    log_.append(single_entry(entry_kind::clock_offset, encode_offset(*time.clock_offset)));
  if (!time.offset || !may_append)
    return time.is_set;
  set_back(*time.offset);
  return false;
}

void time_keeper::set_back(std::int64_t offset) {
  const bool is_repeat = std::exchange(offset_at_request_, peer_.clock.offset()) == peer_.clock.offset();
  if (!is_repeat)
    peer_.counters.time_set_back += offset - peer_.clock.offset();
  offset_entries_ = is_repeat ? std::min(4 * offset_entries_, 64U) : 1; // Each removes some of the keys that are due.
  for (unsigned i = 0; i < offset_entries_; ++i)
    log_.append(single_entry(entry_kind::time_offset, encode_time_offset(offset)));
  sets_back_at_ = log_.last_accepted();
}

void time_keeper::note_reply(peer_id from, const follower_times& times, instant sent_at, follower_clock& its) {
  if (times.stamp == 0 && its.stamp != 0)
    return; // The reply to a snapshot's piece has no times.
  its.stamp = times.stamp;
  its.stamp_read_at = peer_.now;
  if (peer_.clock.has_wall())
    peer_.clock.clocks.note(from, times.wall, sent_at, peer_.now);
}

} // namespace troupe
