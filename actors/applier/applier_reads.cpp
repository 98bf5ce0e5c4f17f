// The work of `applier_core` that changes no state: queries, visits, and requests on a fork.
#include "actors/applier/applier_core.hpp"
#include "messages/mutant_names.hpp"
#include "messages/wire.hpp"

namespace troupe {

namespace {

answer_list answer_with(log_index index) {
  answer_list one;
  wire_writer{one.bytes}.put(index.value());
  one.end_answer();
  return one;
}

} // namespace

// A read waits until its index is applied: those entries may still be coming from the disk.
void applier_core::handle(answer_queries request) {
  if (request.at <= applied_ || TROUPE_MUTANT(reads_before_apply)
      || (request.is_barrier && TROUPE_MUTANT(barrier_before_delivery))) {
    if (request.is_barrier)
      return out_.replies.push_back({std::move(request.who), answer_with(service_ ? service_->handled() : applied_)});
    if (!has_waiting<queries, answer_queries>())
      query_calls_.note_arrival(now_);
    if (agenda_ != nullptr)
      work_.emplace_back(std::move(request));
    else
      work_.emplace_back(queries{std::move(request.block), std::move(request.who)});
  } else if (held_.is_full()) {
    out_.replies.push_back({request.who, refusal::busy});
  } else {
    wake_at(request.who.deadline);
    held_.add(std::move(request));
  }
}

bool applier_core::is_about_to_apply(log_index index) const {
  return waits_for_ == wait::time_slice && std::ranges::any_of(work_, [index](const work& each) {
           return std::holds_alternative<entries>(each) && std::get<entries>(each).last() >= index;
         });
}

// Each read ends by its deadline, whatever the applier waits for. Only its own long work, such as a script, is excused.
void applier_core::handle(held_due) {
  const auto is_near = [this](log_index index) { return is_about_to_apply(index); };
  out_.held_due_at = held_.refuse_overdue(now_, is_near, out_.replies);
  is_held_timer_set_ = out_.held_due_at.has_value();
  drop_old_fork();
}

void applier_core::wake_at(instant due) {
  if (!std::exchange(is_held_timer_set_, true))
    out_.held_due_at = due;
}

// A read must not show what a due timer would have ended. The leader appends an entry for that timer.
void applier_core::advance(answer_queries& request) {
  auto next = std::move(request);
  work_.pop_front();
  if (const auto due = agenda_->next_due(); due && *due <= next.log_time && !TROUPE_MUTANT(read_overtakes_timer)) {
    next.at = applied_.next();
    handle(std::move(next));
  } else {
    work_.push_front(queries{std::move(next.block), std::move(next.who)});
  }
}

// A refusal ends the rest of its batch. No other cause makes a query `uncertain`, so the sender knows which one threw.
void applier_core::advance(queries& batch) {
  if (query_grace_ && now_ - *query_grace_ > batch.deadline())
    return abandon_front(refusal::not_ready);
  auto& state = TROUPE_MUTANT(reads_speculative_state) && speculative_ ? speculative_->fork() : *machine_;
  auto portion = batch.advance(state, query_calls_.next());
  called_with_ = portion.answers.count();
  if (!batch.thrown() || portion.answers.count() > 0)
    answer(std::move(portion));
  if (batch.thrown()) {
    out_.thrown = batch.thrown();
    out_.replies.push_back({batch.unanswered(), refusal::uncertain});
  }
  if (batch.is_done())
    work_.pop_front();
}

// Visits come regularly. So they also measure the state, which would cost too much after each entry.
void applier_core::advance(visit_machines& request) {
  constexpr std::uint64_t least_change_bytes = std::uint64_t{1} << 20;
  request.visitor->applied_index = applied_.value();
  request.visitor->dropped_parts += drops_.queue().size();
  request.visitor->visit(*machine_);
  const auto bytes = machine_->measure_state().bytes;
  const auto change = std::max(bytes, state_bytes_) - std::min(bytes, state_bytes_);
  if (applied_ > resumed() && change >= least_change_bytes) {
    auto report = report_applied(0);
    report.state_bytes = state_bytes_ = bytes;
    out_.to_peer.emplace_back(std::move(report));
  }
  out_.visits.push_back(std::move(request));
  work_.pop_front();
}

// -- requests --------------------------------------------------------------------------------------------------------

// Each call does one step that may take long, so that the next one knows the time.
void applier_core::advance(evaluation_workload& block) {
  const auto& asked = block.asked;
  if (!std::exchange(block.has_fork, true)) {
    if (speculative_
        && (speculative_->ends_at() <= now_
            || (speculative_->epoch() != asked.epoch && !TROUPE_MUTANT(fork_outlives_term))))
      speculative_.reset();
    if (!speculative_)
      speculative_.emplace(
          *machine_, speculative_state::origin{std::max(applied_, resumed()), level_, sessions_, pieces_, asked.epoch},
          now_);
    speculative_->add(asked.uncommitted);
  } else if (!block.began_at) {
    if (speculative_->catch_up(now_))
      return;
    if (speculative_->is_costly()) { // The peer asks again once the log is applied. A new fork is then up to date.
      speculative_.reset();
      out_.to_peer.emplace_back(entries_evaluated{.block = {}, .is_early = true});
      return work_.pop_front();
    }
    speculation_.note_block(speculative_->setup_time(), now_);
    if (speculation_.is_dense())
      speculative_->prolong(now_);
    keeps_fork_ = speculation_.keeps_fork(machine_->measure_state().bytes);
    block.began_at = now_;
    out_.to_peer.emplace_back(evaluation_begun{});
  } else if (!block.advance(*speculative_, now_)) {
    speculation_.note_request();
  } else {
    out_.to_peer.emplace_back(entries_evaluated{block.done.take(), std::move(block.more), block.is_early});
    speculation_.note_large_copy(speculative_->large_copy_bytes());
    work_.pop_front();
    if (speculative_->is_spoiled() || speculative_->is_costly())
      speculative_.reset();
    drop_old_fork();
  }
}

// A speculative state keeps replaced values in memory, so it must also end while no entries come.
void applier_core::drop_old_fork() {
  const auto* block = work_.empty() ? nullptr : std::get_if<evaluation_workload>(&work_.front());
  if (!speculative_ || (block != nullptr && block->has_fork))
    return;
  speculative_->ends_at() <= now_ ? speculative_.reset() : wake_at(speculative_->ends_at());
}

} // namespace troupe
