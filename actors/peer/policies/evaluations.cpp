#include "actors/peer/policies/evaluations.hpp"

#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"
#include "troupe/evaluation_watch.hpp"

namespace troupe {

// A handover waits for the held blocks. So a leader that yields because of its applier refuses their requests.
bool evaluations::skips_applier() const {
  return is_withdrawn_ || (peer_.core.is_leader() && peer_.core.leadership()->is_yielding());
}

std::optional<evaluation_report> evaluations::take_report() {
  if (results_.empty())
    reporter_.note_appended();
  if (!leads())
    reporter_.cancel();
  const auto busy = watch_ && watch_->is_running() ? evaluation_phase::running : evaluation_phase::working;
  const auto phase = skips_applier() ? evaluation_phase::ended : busy;
  auto report = reporter_.step(is_stuck_ ? evaluation_phase::stuck : phase, peer_.now);
  if (report && watch_)
    report->label = label_;
  return report;
}

std::optional<raft_event::evaluated> evaluations::advance(log_index fed) {
  const auto& state = peer_.state;
  if (!leads()) {
    results_.clear();
    intent_ = awaited_ = {};
  }
  is_withdrawn_ = open_time_ && skips_applier();
  if (watch_ && (!leads() || is_stuck_ || is_withdrawn_)) // Its result cannot count any more.
    watch_->abandon();
  const auto* leading = peer_.core.is_leader() ? &peer_.core.leadership()->log() : nullptr;
  if (leading == nullptr || leading->held().empty())
    return std::nullopt;
  if (!results_.empty())
    return take_result(*leading);
  if ((state.commit < intent_ && !TROUPE_MUTANT(runs_before_intent_commits))
      || (state.applied < awaited_ && !skips_applier()) || reporter_.is_reporting())
    return std::nullopt;
  // These blocks use up their session's numbers. So no node sends the request to the next leader, and stops that too.
  // A queue of slow requests must not outlast its clients' deadlines either, or it would keep all others out.
  const auto& block = leading->held().front();
  const auto waited = reporter_.waited(leading->held().first_held_at(), peer_.now);
  const bool is_overdue = waited >= state.options.client_deadline / 4 * 3;
  const bool refuses_itself = state.options.has_long_evaluations;
  if ((is_stuck_ || skips_applier() || (is_overdue && !open_time_ && !refuses_itself)) && leading->has_room_for(block))
    return raft_event::evaluated{block, state.clock.stamp(state.log.last_time(), peer_.now)};
  if (!open_time_ && !skips_applier())
    send(leading->held(), fed, is_overdue && refuses_itself);
  return std::nullopt;
}

std::optional<raft_event::evaluated> evaluations::take_result(const leader_log& leading) {
  const auto& state = peer_.state;
  const auto kind = first_entry(results_.front().block).kind;
  const auto open = state.log.last_index() - std::min(state.commit, state.disk.durable_last());
  if (!leading.has_room_for(results_.front().block)
      || (kind == entry_kind::piece && (open >= most_open_pieces || state.room.is_full)))
    return std::nullopt;
  if (kind == entry_kind::mark)
    intent_ = state.log.last_index().next();
  auto next = std::move(results_.front());
  results_.pop_front();
  return next;
}

void evaluations::send(const held_blocks& held, log_index fed, bool is_overdue) {
  const auto& state = peer_.state;
  const auto& log = state.log;
  std::vector<entry_batch> uncommitted;
  if (fed < log.last_index()) {
    if (!log.in_window(fed.next()))
      return;
    uncommitted = log.entries(fed.next(), log.last_index(), most_uncommitted_bytes);
    if (uncommitted.back().last() < log.last_index())
      return;
  }
  if (std::exchange(term_, state.term()) != state.term())
    ++epoch_;
  open_time_ = state.clock.stamp(log.last_time(), peer_.now);
  if (state.options.has_long_evaluations) {
    watch_ = std::make_shared<evaluation_watch>();
    progress_ = 0;
    label_.clear();
    reporter_.begin(peer_.now);
  }
  peer_.emit(evaluate_entries{epoch_, std::move(uncommitted), held.front(),
                              log_position{term_, log.last_index().next()}, *open_time_, state.options.evaluation_limit,
                              state.options.limits.proposal_bytes, held.is_first_resent(),
                              state.options.evaluation_piece_bytes, is_overdue, watch_,
                              held.intents_awaited() >= most_single_intents, ++number_});
}

void evaluations::handle(evaluation_labelled event) {
  if (event.number == number_)
    label_ = std::move(event.label);
}

void evaluations::handle(entries_evaluated result) {
  const auto time = std::exchange(open_time_, std::nullopt);
  began_at_.reset();
  watch_.reset();
  reporter_.note_result(result.more.size() > 1, peer_.now);
  if (is_stuck_)
    peer_.log(fact::weight::info, "event=evaluation_ended");
  if (result.is_early)
    awaited_ = peer_.state.log.last_index();
  const bool was_withdrawn = std::exchange(is_withdrawn_, false);
  if (std::exchange(is_stuck_, false) || was_withdrawn || !time || (result.block.count == 0 && result.more.empty())) {
    ++epoch_;
    return;
  }
  if (result.block.count > 0)
    results_.push_back({std::move(result.block), *time});
  for (auto& each : result.more) {
    const bool is_inserted = first_entry(each).kind != entry_kind::command;
    results_.push_back({std::move(each), *time, is_inserted});
  }
}

void evaluations::handle(const kill_evaluation& order) {
  if (watch_ && reporter_.is_reporting(order.of) && watch_->kill())
    reporter_.note_kill();
}

// A short time limit must not depose a leader for a brief delay.
duration evaluations::timeout() const {
  const auto& options = peer_.state.options;
  const auto usual = 2 * options.evaluation_limit;
  return std::max(watch_ ? std::min<duration>(usual, pulse_timeout) : usual, options.times.election_timeout_max);
}

void evaluations::tick(duration late) {
  if (!began_at_)
    return;
  *began_at_ = std::min(*began_at_ + late, peer_.now);
  if (watch_ && !is_stuck_)
    if (const auto seen = watch_->progress(); std::exchange(progress_, seen) != seen || seen == 0)
      began_at_ = peer_.now;
  const auto taken = peer_.now - *began_at_;
  if (taken >= timeout() && !std::exchange(is_stuck_, true))
    peer_.log(fact::weight::error, "event=evaluation_stuck ms=", taken / std::chrono::milliseconds{1},
              " why=\"a script or another request cannot be interrupted\"");
  if (taken < timeout() + last_grace)
    return;
  began_at_.reset();
  peer_.emit(fatal_error{"a script or another request has not ended, and cannot be interrupted. It has had no effect, "
                         "and nothing is lost. Start this node again"});
}

} // namespace troupe
