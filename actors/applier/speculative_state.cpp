#include "actors/applier/speculative_state.hpp"

#include "actors/applier/holder_search.hpp"
#include "actors/applier/timers.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/feature_level.hpp"
#include "messages/fork_abandoned.hpp"
#include "messages/log_offsets.hpp"
#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe {

namespace {

/// Returns how many bytes a block of results may hold before its last entry.
std::size_t bytes_before_last(const evaluate_entries& asked) {
  return asked.proposal_bytes / 32;
}

bool runs_on_fork(const session_table::stretch& next) {
  using verdict = session_table::verdict;
  return next.what == verdict::next || next.what == verdict::unnumbered || TROUPE_MUTANT(fork_runs_duplicate);
}

} // namespace

speculative_state::speculative_state(state_machine& machine, origin from, instant now)
    : origin_{machine}, fork_{machine.fork()}, level_{from.level}, sessions_{std::move(from.sessions)},
      pieces_{std::move(from.pieces)}, epoch_{from.epoch}, last_{from.applied}, forked_at_{now} {
  if (!fork_)
    throw std::logic_error{"it has commands that need evaluation, and no fork"};
}

void speculative_state::add(const std::vector<entry_batch>& batches) {
  for (const auto& each : batches)
    if (each.last() > last_) {
      noted_.push_back(each.slice(std::max(each.first(), last_.next()), each.last()));
      last_ = each.last();
    }
}

bool speculative_state::catch_up(instant now) {
  // Within the usual life of a fork, hardly any node leads twice.
  const duration life = TROUPE_MUTANT(fork_outlives_term) ? std::chrono::seconds{60} : least_life;
  if (!ends_at_)
    ends_at_ = now + std::max(life, 10 * (now - forked_at_));
  if (noted_.empty() || is_costly()) {
    setup_time_ = setup_time_.value_or(now - forked_at_);
    return false;
  }
  const auto& batch = noted_.front();
  pieces_.enter(batch.term());
  for (const auto entry : batch) {
    if (is_costly())
      break;
    if (auto one = admit(entry, batch.term(), batch.leader_time())) {
      std::string whole;
      if (!pieces_.empty())
        pieces_.complete(*one, whole);
      apply(*one);
    } else if (entry.kind == entry_kind::piece) {
      pieces_.add(batch, entry);
    }
  }
  noted_.pop_front();
  return true;
}

bool speculative_state::append(const entry_view& entry, const evaluate_entries& asked, entry_block_builder& out,
                               std::vector<entry_block>& more) {
  last_ = entry.index;
  if (entry.kind == entry_kind::command && runs_on_fork(sessions_.judge(asked.first.term))
      && fork_->needs_evaluation(entry.content)) {
    evaluate(entry, asked, out, more);
    return true;
  }
  if (const auto one = admit(entry, asked.first.term, asked.leader_time))
    apply(*one);
  out.add(entry.kind, entry.content);
  return false;
}

std::optional<request_name> speculative_state::name_of(const entry_view& request,
                                                       const session_table::stretch& next) const {
  if (namer_ != nullptr)
    return namer_->name_of(request.content);
  return next.what == session_table::verdict::next ? std::optional{request_name::of(next.id, next.first)}
                                                   : std::nullopt;
}

void speculative_state::evaluate(const entry_view& entry, const evaluate_entries& asked, entry_block_builder& out,
                                 std::vector<entry_block>& more) {
  const auto term = asked.first.term;
  const auto next = sessions_.judge(term);
  const auto room = asked.proposal_bytes - bytes_before_last(asked);
  evaluation_limits limits{asked.time_limit, room - std::min(room, entry_overhead_bytes), asked.is_resent};
  limits.split_bytes = most_split_bytes;
  limits.is_overdue = asked.is_overdue;
  limits.watch = asked.watch.get();
  auto name = name_of(entry, next);
  if (name) {
    const auto marked = sessions_.marked_in(*name);
    limits.mark = !marked ? request_mark::missing : marked == term ? request_mark::own : request_mark::earlier;
  }
  const allocation_meter allocated;
  const auto result = fork_->evaluate(reach(entry, term, asked.leader_time), limits);
  add_cost(allocated.bytes(), exempt_of_fork_);
  if (result.wants_mark && name && limits.mark == request_mark::missing) {
    if (asked.marks_whole_block)
      name->number += asked.first.index + (asked.block.count - 1) - entry.index;
    sessions_.mark(*name, term);
    return more.push_back(single_entry(entry_kind::mark, encode(*name)));
  }
  sessions_.pass(next, 1);
  const std::string_view content = result.content;
  const auto piece_bytes = std::max<std::size_t>(std::min(asked.piece_bytes, limits.bytes), 1);
  const bool is_split = result.may_split && content.size() > piece_bytes;
  const bool fits = is_split || content.size() <= limits.bytes;
  is_spoiled_ = (result.has_spoiled_fork || !fits) && !TROUPE_MUTANT(fork_outlives_abort);
  if (!is_split)
    return out.add(entry.kind, fits ? content : entry.content);
  for (std::size_t at = 0; at < content.size(); at += piece_bytes, last_ = last_.next())
    more.push_back(single_entry(entry_kind::piece, content.substr(at, piece_bytes)));
  more.push_back(single_entry(entry_kind::command));
}

command speculative_state::reach(const entry_view& entry, term_number term, std::int64_t time) {
  const auto one = at_level({entry.index, term, time, entry.content, {}, false}, level_);
  if (auto* its_agenda = fork_->effects_and_timers())
    fire_timers(*fork_, *its_agenda, one);
  return one;
}

// The applier stops at an entry that it cannot read, so the fork may ignore it.
std::optional<command> speculative_state::admit(const entry_view& entry, term_number term, std::int64_t time) {
  if (entry.kind == entry_kind::id_floor) { // No timer fires before it, as at the applier.
    if (auto* own = fork_->effects_and_timers())
      own->set_id_floor(
          raised_id_floor(std::max(own->id_floor(), own->last_effect()), decode_offset(entry.content).value_or(0)));
    return std::nullopt;
  }
  auto one = reach(entry, term, time);
  if (entry.kind == entry_kind::command) {
    const auto next = sessions_.judge(term);
    sessions_.pass(next, 1);
    if (runs_on_fork(next))
      return one;
  } else if (entry.kind == entry_kind::mark) {
    if (const auto last = decode_request_name(entry.content))
      sessions_.mark(*last, term);
  } else if (entry.kind == entry_kind::session) {
    if (const auto header = decode_session_header(entry.content))
      sessions_.open(*header, term);
  } else if (entry.kind == entry_kind::level) {
    level_ = higher_of(level_, decode_level(entry.content).value_or(0));
    one.content = {};
    switch_versions(*fork_, one.version, at_level(one, level_));
  } else if (entry.kind == entry_kind::time_offset) {
    one.content = {};
    if (const auto offset = decode_time_offset(entry.content);
        offset && *offset > fork_->time_offset().value_or(*offset))
      fork_->set_time_back(one, *offset);
  }
  return std::nullopt;
}

void speculative_state::apply(const command& one) {
  dropped_answers_.bytes.clear();
  dropped_answers_.ends.clear();
  dropped_answers_.shared.clear();
  const allocation_meter allocated;
  try {
    static_cast<void>(fork_->apply({&one, 1}, dropped_answers_));
    add_cost(allocated.bytes(), exempt_of_fork_);
  } catch (const fork_abandoned&) {
    cost_bytes_ += most_cost_bytes + 1;
  }
}

// A large string is copied whole at its first change. If that ended the fork, each request would copy it again.
void speculative_state::add_cost(std::uint64_t bytes, std::uint64_t& exempt_bytes) {
  cost_bytes_ += bytes;
  const auto largest = std::min(bytes, allocation_meter::largest_bytes());
  if (largest > std::max(exempt_bytes, allocation_meter::portion_bytes) && has_spare_memory(origin_, 2 * largest))
    exempt_bytes = largest;
}

// Results go to the log in parts. So the peer's watch covers little more than one request, and log time stays fresh.
bool evaluation_workload::advance(speculative_state& on, instant now) {
  constexpr auto longest_part = std::chrono::milliseconds{10};
  if (done.count() > 0 && now - *began_at >= longest_part)
    return true;
  for (bool has_evaluated = false; !has_evaluated && next != entry_iterator{}; ++next) {
    const auto entry = *next;
    if (done.count() > 0 && done.size_bytes() + entry_overhead_bytes + entry.content.size() > bytes_before_last(asked))
      return true;
    if (on.is_early(entry)) {
      is_early = done.count() == 0;
      return true;
    }
    has_evaluated = on.append(entry, asked, done, more);
    if (on.is_costly())
      return true;
  }
  return on.is_spoiled() || !more.empty() || next == entry_iterator{};
}

} // namespace troupe
