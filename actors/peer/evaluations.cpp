#include "actors/peer/evaluations.hpp"

namespace troupe {

std::optional<raft_event::evaluated> evaluations::advance(log_index fed) {
  const auto& state = peer_.state;
  const auto* leading = peer_.core.is_leader() ? &peer_.core.leadership()->log() : nullptr;
  if (leading == nullptr || state.term() != term_)
    result_.reset();
  if (leading == nullptr || leading->held().empty())
    return std::nullopt;
  const auto& block = leading->held().front();
  if (result_)
    return leading->has_room_for(result_->block) ? std::exchange(result_, std::nullopt) : std::nullopt;
  // These blocks use up their session's numbers. So no node sends the request to the next leader, and stops that too.
  // A queue of slow requests must not outlast its clients' deadlines either, or it would keep all others out.
  const bool is_overdue = peer_.now - leading->held().first_held_at() >= state.options.client_deadline / 4 * 3;
  if ((is_stuck_ || (is_overdue && !open_time_)) && leading->has_room_for(block))
    return raft_event::evaluated{block, state.clock.stamp(state.log.last_time(), peer_.now)};
  if (!open_time_)
    send(leading->held(), fed);
  return std::nullopt;
}

void evaluations::send(const held_blocks& held, log_index fed) {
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
  peer_.emit(evaluate_entries{epoch_, std::move(uncommitted), held.front(),
                              log_position{term_, log.last_index().next()}, *open_time_, state.options.evaluation_limit,
                              state.options.limits.proposal_bytes, held.is_first_resent()});
}

void evaluations::handle(entries_evaluated result) {
  const auto time = std::exchange(open_time_, std::nullopt);
  began_at_.reset();
  if (is_stuck_)
    peer_.log(fact::weight::info, "event=evaluation_ended");
  if (std::exchange(is_stuck_, false) || !time || result.block.count == 0)
    ++epoch_;
  else
    result_ = {std::move(result.block), *time};
}

void evaluations::tick(duration late) {
  if (!began_at_)
    return;
  *began_at_ = std::min(*began_at_ + late, peer_.now);
  const auto taken = peer_.now - *began_at_;
  // A short limit must not depose a leader for a mere hitch.
  const auto& options = peer_.state.options;
  const auto patience = std::max(2 * options.evaluation_limit, options.times.election_timeout_max);
  if (taken >= patience && !std::exchange(is_stuck_, true))
    peer_.log(fact::weight::error, "event=evaluation_stuck ms=", taken / std::chrono::milliseconds{1},
              " why=\"a script or another request cannot be interrupted\"");
  if (taken < patience + last_grace)
    return;
  began_at_.reset();
  peer_.emit(fatal_error{"a script or another request has not ended, and cannot be interrupted. It has had no effect, "
                         "and nothing is lost. Start this node again"});
}

} // namespace troupe
