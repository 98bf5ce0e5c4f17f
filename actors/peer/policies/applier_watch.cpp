#include "actors/peer/policies/applier_watch.hpp"

#include "actors/peer/policies/patience.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe {

// A pause of the whole process does not count against the applier.
// Nor do the entries behind an open probe count for it: a no-op is applied without the service, which may hang.
peer_id applier_watch::tick(bool is_evaluating, duration late) {
  const auto& state = peer_.state;
  ticked_at_ = peer_.now;
  const auto before = std::max(std::exchange(applied_, state.applied), finished_);
  if (peer_.finished && peer_.finished->get() > std::max(before, applied_)) {
    finished_ = peer_.finished->get();
    peer_.core.note_apply_progress(peer_.now);
  }
  const bool has_progressed = std::min(std::max(applied_, finished_), probes_.last_entry_ahead()) > before;
  progressed_at_ = has_progressed || is_evaluating ? peer_.now : std::min(progressed_at_ + late, peer_.now);
  if (peer_.now - progressed_at_ >= state.options.times.election_timeout_min && applied_ >= state.commit)
    probes_.look();
  peer_.core.set_applier_hung(stalled_for() >= patience(state.options));
  if (state.is_applier_hung)
    warn_of_hang();
  if (peer_.core.is_leader() && !is_evaluating && !TROUPE_MUTANT(stuck_leader_stays))
    return better_voter();
  ahead_.clear();
  outdone_since_.reset();
  return nobody;
}

void applier_watch::handle(const applier_progress& report) {
  progressed_at_ = peer_.now;
  peer_.core.set_applier_hung(false);
  if (report.answers_probe)
    probes_.note_answer();
}

bool applier_watch::has_finished_more() const {
  return peer_.finished && peer_.finished->get() > std::max(finished_, peer_.state.applied);
}

duration applier_watch::stalled_for() const {
  return std::min(waited(), peer_.now - progressed_at_);
}

void applier_watch::warn_of_hang() {
  const auto& state = peer_.state;
  if (peer_.core.is_stopped() || warnings_.times("stalled", peer_.now) == 0)
    return;
  const bool is_loading = state.snapshot && applied_ < state.snapshot->at.index;
  peer_.log(fact::weight::warn, "event=apply_stalled ms=", stalled_for() / std::chrono::milliseconds{1},
            " applied=", applied_, " commit=", state.commit, " why=\"",
            is_loading ? "a snapshot is still loading" : "the state machine or service is busy, or hangs", "\"");
}

// A voter is better if its lag is at most half the leader's wait, and one of two things has lasted for the patience:
//
// 1. The leader lacks an index that the voter has applied. For example, the leader hangs at entry 100. A follower
//    reports 101, and keeps up. It leads 5 s later. If entry 100 takes a minute at all nodes, nobody reports it early.
// 2. The leader hangs in work that is its own, such as a query. No entry shows that, but its probe is overdue.
//    The voter must then stay better for two election timeouts. All may be in one long handler, begun a moment apart.
peer_id applier_watch::better_voter() {
  const auto& state = peer_.state;
  const auto& leading = *peer_.core.leadership();
  const auto now = peer_.now;
  const auto limit = patience(state.options);
  const bool is_probe_overdue = state.is_applier_hung && probes_.waited() >= limit;
  const auto waited = is_probe_overdue ? probes_.waited() : state.backlog.waited(now);
  auto better = nobody;
  auto able = nobody;
  const auto earlier = std::exchange(ahead_, {});
  for (const auto& [id, one] : leading.followers()) {
    if (TROUPE_MUTANT(handover_bounces) && waited >= limit)
      return id;
    if (!one.lag.applied() || one.lag.at(now) > waited / 2)
      continue;
    // A follower may know of commits that a new leader has not learned yet.
    if (const auto index = std::min(*one.lag.applied(), state.commit); index > applied_) {
      const auto found = earlier.find(id);
      ahead_[id] = found != earlier.end() && found->second.index > applied_ ? found->second : head_start{index, now};
    }
    const bool is_long_ahead = ahead_.contains(id) && now - ahead_.at(id).since >= limit;
    if (leading.could_lead(id))
      (is_long_ahead ? better : able) = id;
  }
  outdone_since_ = is_probe_overdue && able != nobody ? std::optional{outdone_since_.value_or(now)} : std::nullopt;
  return outdone_since_ && now - *outdone_since_ >= 2 * state.options.times.election_timeout_min ? able : better;
}

} // namespace troupe
