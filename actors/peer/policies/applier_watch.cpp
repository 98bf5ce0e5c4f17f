#include "actors/peer/policies/applier_watch.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

// A pause of the whole process does not count against the applier.
std::optional<raft_event::yield> applier_watch::tick(bool is_evaluating, duration late) {
  const bool has_finished = has_finished_more();
  if (has_finished) {
    finished_ = peer_.finished->get();
    peer_.core.note_apply_progress(peer_.now);
  }
  const bool has_progressed = std::exchange(applied_, peer_.state.applied) != peer_.state.applied || has_finished;
  progressed_at_ = has_progressed || is_evaluating ? peer_.now : std::min(progressed_at_ + late, peer_.now);
  if (peer_.now - progressed_at_ >= peer_.state.options.times.election_timeout_min && applied_ >= peer_.state.commit)
    probes_.look();
  peer_.is_hang_hidden = is_only_probe_overdue(timeout());
  warn_if_stalled();
  if (peer_.core.is_leader() && !is_evaluating && !TROUPE_MUTANT(stuck_leader_stays))
    return compare_with_followers();
  ahead_.clear();
  return std::nullopt;
}

void applier_watch::handle(const applier_progress& report) {
  progressed_at_ = peer_.now;
  peer_.is_hang_hidden = false;
  if (report.answers_probe)
    probes_.note_answer();
}

bool applier_watch::has_finished_more() const {
  return peer_.finished && peer_.finished->get() > std::max(finished_, peer_.state.applied);
}

duration applier_watch::stalled_for() const {
  return std::min(std::max(peer_.state.backlog.waited(peer_.now), probes_.waited()), peer_.now - progressed_at_);
}

// Returns whether a leader is stuck though it has applied its whole log, and another node could take over.
bool applier_watch::is_only_probe_overdue(duration limit) const {
  const auto* leading = peer_.core.leadership();
  return leading != nullptr && stalled_for() >= limit && applied_ == peer_.state.log.last_index()
      && std::ranges::any_of(leading->followers(), [&](const auto& each) { return leading->could_lead(each.first); });
}

bool applier_watch::needs_no_op() const {
  const auto& options = peer_.state.options;
  return options.term_start_no_op && is_only_probe_overdue(options.times.election_timeout_min)
      && peer_.core.leadership()->log().last_accepted() == applied_;
}

void applier_watch::warn_if_stalled() {
  const auto& state = peer_.state;
  if (stalled_for() < timeout() || peer_.core.is_stopped() || warnings_.times("stalled", peer_.now) == 0)
    return;
  const bool is_loading = state.snapshot && applied_ < state.snapshot->at.index;
  peer_.log(fact::weight::warn, "event=apply_stalled ms=", stalled_for() / std::chrono::milliseconds{1},
            " applied=", applied_, " commit=", state.commit, " why=\"",
            is_loading ? "a snapshot is still loading" : "the state machine or service is busy, or hangs", "\"");
}

// The leader hands over if it still lacks an index that a voter had applied ten timeouts ago. All that time, the
// voter's backlog must have been at most half as old as the leader's.
//
// For example, the leader hangs at entry 100. A follower reports 101, and keeps up. It leads 5 s later.
// If entry 100 takes a minute at all nodes, nobody reports it early, and the leader stays.
// If the follower hangs at entry 102, both backlogs grow old together, and the leader stays too.
std::optional<raft_event::yield> applier_watch::compare_with_followers() {
  const auto& leading = *peer_.core.leadership();
  const auto now = peer_.now;
  const auto waited = peer_.state.backlog.waited(now);
  if (TROUPE_MUTANT(handover_bounces) && waited >= timeout())
    return raft_event::yield{};
  const auto earlier = std::exchange(ahead_, {});
  for (const auto& [id, one] : leading.followers()) {
    // A follower may know of commits that a new leader has not learned yet.
    const auto index = std::min(one.applied.value_or(log_index{}), peer_.state.commit);
    if (index <= applied_ || 2 * one.backlog.waited(now) > waited)
      continue;
    const auto found = earlier.find(id);
    ahead_[id] = found != earlier.end() && found->second.index > applied_ ? found->second : head_start{index, now};
  }
  const auto better = std::ranges::find_if(
      ahead_, [&](const auto& each) { return now - each.second.since >= timeout() && leading.could_lead(each.first); });
  if (better == ahead_.end() || leading.is_handing_over() || !handovers_.try_begin(now))
    return std::nullopt;
  peer_.log(fact::weight::warn, "event=apply_behind follower=", better->first,
            " ms=", waited / std::chrono::milliseconds{1}, " applied=", applied_, " commit=", peer_.state.commit);
  return raft_event::yield{better->second.index};
}

} // namespace troupe
