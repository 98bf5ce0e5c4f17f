#include "actors/peer/leader_log.hpp"

#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Such a block leaves log time where it is. Otherwise it would fire timers, which may emit more than it acknowledges.
bool only_acknowledges_effects(const entry_block& block) {
  return block.count == 1 && first_entry(block).kind == entry_kind::no_op && !first_entry(block).content.empty();
}

} // namespace

void leader_log::append(entry_block block, bool has_requests) {
  append_gathered();
  // A held request is evaluated on the state before its place. A block that overtook it would change that state.
  const bool is_behind_held = !held_.empty() && !TROUPE_MUTANT(proposal_overtakes_evaluation);
  if (has_requests || is_behind_held)
    held_.push(std::move(block), has_requests, peer_.now);
  else if (only_acknowledges_effects(block))
    append_at(std::move(block), peer_.log.last_time());
  else
    append_at(std::move(block), present());
}

// A block is stamped, written and sent as a whole. So it stays small, and a larger command goes alone.
void leader_log::gather(std::string_view command) {
  constexpr std::size_t most_bytes = std::size_t{16} << 10;
  const auto size = block_size::of(command);
  if (!held_.empty() || size.proposed > most_bytes) {
    append(single_entry(entry_kind::command, command));
    return;
  }
  if (gathered_.size_bytes() + size.proposed > most_bytes)
    append_gathered();
  gathered_.add(entry_kind::command, command);
  count_uncommitted(last_accepted(), size.memory);
}

void leader_log::append_gathered() {
  if (has_gathered())
    stamp(gathered_.take(), present());
}

bool leader_log::append_configuration(const membership& next) {
  holds_configuration_ = true;
  append(single_entry(entry_kind::configuration, encode(next)));
  return !holds_configuration_;
}

bool leader_log::append_evaluated(const raft_event::evaluated& event) {
  const bool held_configuration = holds_configuration_;
  released_at_ = peer_.now;
  if (!event.is_inserted)
    held_.drop(event.block.count);
  else if (first_entry(event.block).kind == entry_kind::mark)
    held_.note_mark();
  auto time = std::max(event.leader_time, peer_.log.last_time()); // Replicas apply it at the time of its evaluation.
  if (TROUPE_MUTANT(evaluation_gets_later_time))
    time = present();
  append_at(event.block, time);
  while (!held_.empty() && !held_.has_requests_first() && has_room_for(held_.front())) {
    append_at(held_.front(), present());
    held_.drop(held_.front().count);
  }
  return held_configuration && !holds_configuration_;
}

void leader_log::append_at(entry_block block, std::int64_t time) {
  if (holds_configuration_ && first_entry(block).kind == entry_kind::configuration)
    holds_configuration_ = false;
  count_uncommitted(peer_.log.last_index() + block.count, memory_bytes(block));
  stamp(std::move(block), time);
}

// A leader gives out each index once in its term. So index and term identify an entry in all logs (§5.3, Log Matching).
void leader_log::stamp(entry_block block, std::int64_t time) {
  peer_.append(entry_batch::stamp(std::move(block), peer_.term(), peer_.log.last_index().next(), time));
  appended_at_ = peer_.now;
}

void leader_log::count_uncommitted(log_index last, std::size_t bytes) {
  uncommitted_.emplace_back(last, bytes);
  uncommitted_bytes_ += bytes;
}

void leader_log::forget_committed() {
  while (!uncommitted_.empty() && uncommitted_.front().first <= peer_.commit) {
    uncommitted_bytes_ -= uncommitted_.front().second;
    uncommitted_.pop_front();
  }
}

// A block that is alone always fits.
bool leader_log::fits(std::size_t held_bytes, std::size_t new_bytes) const {
  const auto open_bytes = uncommitted_bytes_ + held_bytes;
  return open_bytes == 0 || open_bytes + new_bytes <= peer_.options.limits.uncommitted_bytes;
}

} // namespace troupe
