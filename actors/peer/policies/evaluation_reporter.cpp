#include "actors/peer/policies/evaluation_reporter.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

duration evaluation_reporter::period::since(instant from) const {
  return std::max(ended - std::max(began, from), duration::zero());
}

duration evaluation_reporter::interval() const {
  return std::min<duration>(peer_.options.times.heartbeat, std::chrono::milliseconds{100});
}

void evaluation_reporter::begin(instant now) {
  is_open_ = true;
  if (since_)
    return;
  since_ = now;
  due_ = now + interval();
  report_ = {peer_.group, peer_.self, peer_.term(), report_.number + 1};
  is_reported_ = is_urgent_ = is_appending_ = false;
  awaited_ = {};
}

// Each short evaluation counts by itself. Otherwise a steady stream of them would pause all deadlines for ever.
void evaluation_reporter::note_result(bool has_pieces, instant now) {
  is_open_ = false;
  is_appending_ = has_pieces || is_reported_;
  progressed_at_ = now;
  if (!is_appending_ && peer_.applied >= awaited_)
    since_.reset();
}

void evaluation_reporter::note_appended() {
  if (std::exchange(is_appending_, false))
    awaited_ = peer_.log.last_index();
}

// Deadlines must run while disks are full or hang.
bool evaluation_reporter::is_stalled(instant now) {
  if (std::exchange(commit_, peer_.commit) != peer_.commit)
    progressed_at_ = now;
  const bool awaits_commit = !is_open_ && (is_appending_ || peer_.commit < awaited_);
  return awaits_commit && now - progressed_at_ > peer_.options.times.election_timeout_max;
}

std::optional<evaluation_report> evaluation_reporter::step(evaluation_phase phase, instant now) {
  if (!since_)
    return std::nullopt;
  const auto began = *since_;
  if (phase == evaluation_phase::stuck || phase == evaluation_phase::ended
      || (!is_open_ && !is_appending_ && peer_.applied >= awaited_)) {
    since_.reset();
    if (!is_reported_)
      return std::nullopt;
    last_ = {began, now};
    phase = phase == evaluation_phase::stuck ? phase : evaluation_phase::ended;
  } else if (std::exchange(is_urgent_, false) || now >= due_) {
    due_ = now + interval();
    if (is_stalled(now))
      return std::nullopt;
  } else {
    return std::nullopt;
  }
  is_reported_ = true;
  report_.age = now - began;
  report_.phase = phase;
  return report_;
}

duration evaluation_reporter::waited(instant held_at, instant now) {
  if (last_.since(held_at) >= excused_.since(held_at))
    excused_ = last_;
  return now - held_at - excused_.since(held_at);
}

} // namespace troupe
