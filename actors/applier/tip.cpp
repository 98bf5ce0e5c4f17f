#include "actors/applier/tip.hpp"

#include "actors/applier/timers.hpp"
#include "messages/feature_level.hpp"
#include "messages/mutant.hpp"

#include <stdexcept>

namespace troupe {

namespace {

/// What a block of results may hold before its last entry.
std::size_t bytes_before_last(const evaluate_entries& asked) {
  return asked.proposal_bytes / 32;
}

} // namespace

tip::tip(state_machine& machine, origin from, instant now)
    : fork_{machine.fork()}, level_{from.level}, sessions_{std::move(from.sessions)}, epoch_{from.epoch},
      last_{from.applied}, forked_at_{now} {
  if (!fork_)
    throw std::logic_error{"it has commands that need evaluation, and no fork"};
}

void tip::add(const std::vector<entry_batch>& batches) {
  for (const auto& each : batches)
    if (each.last() > last_) {
      noted_.push_back(each.slice(std::max(each.first(), last_.next()), each.last()));
      last_ = each.last();
    }
}

bool tip::catch_up(instant now) {
  // Within the usual life of a tip, hardly any node leads twice.
  const duration life = TROUPE_MUTANT(V5) ? std::chrono::seconds{60} : least_life;
  if (!ends_at_)
    ends_at_ = now + std::max(life, 10 * (now - forked_at_));
  if (noted_.empty())
    return false;
  const auto& batch = noted_.front();
  for (const auto entry : batch)
    if (const auto one = admit(entry, batch.term(), batch.leader_time()))
      apply(*one);
  noted_.pop_front();
  return true;
}

bool tip::append(const entry_view& entry, const evaluate_entries& asked, entry_block_builder& out) {
  last_ = entry.index;
  const auto one = admit(entry, asked.first.term, asked.leader_time);
  if (!one || !fork_->needs_evaluation(entry.content)) {
    if (one)
      apply(*one);
    out.add(entry.kind, entry.content);
    return false;
  }
  const auto room = asked.proposal_bytes - bytes_before_last(asked);
  const evaluation_limits limits{asked.time_limit, room - std::min(room, entry_overhead_bytes), asked.is_resent};
  const auto result = fork_->evaluate(*one, limits);
  const bool fits = result.content.size() <= limits.bytes;
  is_spoiled_ = (result.has_spoiled_fork || !fits) && !TROUPE_MUTANT(V4);
  out.add(entry.kind, fits ? result.content : entry.content);
  return true;
}

// The applier stops at an entry that it cannot read, so the tip may ignore it.
std::optional<command> tip::admit(const entry_view& entry, term_number term, std::int64_t time) {
  using verdict = session_table::verdict;
  command one{entry.index, term, time, 0, entry.content, level_, false};
  if (auto* its_agenda = fork_->effects_and_timers())
    fire_timers(*fork_, *its_agenda, one);
  if (entry.kind == entry_kind::command) {
    const auto next = sessions_.judge(term);
    sessions_.pass(next, 1);
    if (next.what == verdict::next || next.what == verdict::unnumbered || TROUPE_MUTANT(V3))
      return one;
  } else if (entry.kind == entry_kind::session) {
    if (const auto header = decode_session_header(entry.content))
      sessions_.open(*header, term);
  } else if (entry.kind == entry_kind::level) {
    level_ = std::max(level_, decode_level(entry.content).value_or(0));
  } else if (entry.kind == entry_kind::time_offset) {
    one.content = {};
    if (const auto offset = decode_time_offset(entry.content);
        offset && *offset > fork_->time_offset().value_or(*offset))
      fork_->set_time_back(one, *offset);
  }
  return std::nullopt;
}

void tip::apply(const command& one) {
  dropped_answers_.bytes.clear();
  dropped_answers_.ends.clear();
  dropped_answers_.shared.clear();
  static_cast<void>(fork_->apply({&one, 1}, dropped_answers_));
}

// Results go to the log in parts. So the peer's watch covers little more than one request, and log time stays fresh.
bool evaluation_workload::advance(tip& on, instant now) {
  constexpr auto longest_part = std::chrono::milliseconds{10};
  if (done.count() > 0 && now - *began_at >= longest_part)
    return true;
  for (bool has_evaluated = false; !has_evaluated && next != entry_iterator{}; ++next) {
    const auto entry = *next;
    if (done.count() > 0 && done.size_bytes() + entry_overhead_bytes + entry.content.size() > bytes_before_last(asked))
      return true;
    has_evaluated = on.append(entry, asked, done);
  }
  return on.is_spoiled() || next == entry_iterator{};
}

} // namespace troupe
