#include "persistence/group_log.hpp"

#include "messages/mutant_names.hpp"
#include "persistence/record.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

term_number group_log::term_at(log_index index) const {
  const auto behind = std::upper_bound(terms_.begin(), terms_.end(), index,
                                       [](log_index i, const term_run& run) { return i < run.first; });
  TROUPE_ASSERT(behind != terms_.begin() && index <= last(), "the entry is in the log");
  return std::prev(behind)->term;
}

bool group_log::has(const log_position& at) const {
  if (at.index == start_.before.index)
    return at.term == start_.before.term;
  return at.index > start_.before.index && at.index <= last() && term_at(at.index) == at.term;
}

bool group_log::continues_with(log_index first, term_number term) const {
  const auto is_next = first == last().next() || (is_partial_ && places_.empty() && first > last());
  return is_next && term >= last_term();
}

void group_log::append(const record_place& place, term_number term) {
  TROUPE_ASSERT(continues_with(place.first, term), "entries are consecutive and terms never fall along the log");
  push(place, term);
}

void group_log::push(const record_place& place, term_number term) {
  if (terms_.empty() || terms_.back().term != term)
    terms_.push_back({std::max(place.first, start_.before.index.next()), term});
  places_.push_back(place);
  bytes_by_segment_[place.segment] += record_bytes(place.payload_bytes);
}

void group_log::uncount(const record_place& place) {
  const auto at = bytes_by_segment_.find(place.segment);
  at->second -= record_bytes(place.payload_bytes);
  if (at->second == 0)
    bytes_by_segment_.erase(at);
}

void group_log::clear_entries() {
  places_.clear();
  terms_.clear();
  bytes_by_segment_.clear();
}

bool group_log::truncate(log_index from) {
  TROUPE_ASSERT(from > start_.before.index, "what a snapshot stands for is never truncated");
  truncate_copies(from);
  if (from > last())
    return false;
  for (; !places_.empty() && places_.back().first >= from; places_.pop_back())
    uncount(places_.back());
  if (!places_.empty() && places_.back().last() >= from)
    places_.back().count = static_cast<std::uint32_t>(from - places_.back().first);
  while (!terms_.empty() && terms_.back().first >= from)
    terms_.pop_back();
  // A record that only has forgotten entries left.
  if (last() == start_.before.index)
    clear_entries();
  return true;
}

void group_log::truncate_copies(log_index from) {
  const auto first_cut = copies_.lower_bound(from);
  if (first_cut == copies_.end() || TROUPE_MUTANT(copy_outlives_truncation))
    return;
  auto [place, term] = first_cut->second;
  copies_.erase(first_cut, copies_.end());
  if (place.first >= from)
    return;
  place.count = static_cast<std::uint32_t>(from - place.first);
  note_copy(place, term);
}

bool group_log::may_keep_behind(const log_position& before) const {
  // What was dropped cannot be compared any more.
  if (is_partial_ && (places_.empty() || before.index < places_.front().first))
    return before.index >= start_.before.index;
  return has(before);
}

void group_log::begin(const log_start& start, bool voids, std::uint32_t segment) {
  TROUPE_ASSERT(voids || start.before.index >= start_.before.index,
                "a log that is kept never begins earlier than it did");
  TROUPE_ASSERT(voids || may_keep_behind(start.before), "entries are kept behind a position that the log has");
  start_ = start;
  start_segment_ = segment;
  configurations_.erase(configurations_.begin(), configurations_.upper_bound(start.before.index));
  if (voids) {
    clear_entries();
    if (!TROUPE_MUTANT(copy_outlives_void_log))
      copies_.clear();
    is_partial_ = false;
  } else {
    forget_upto(start.before.index);
  }
}

void group_log::forget_upto(log_index index) {
  const auto kept = std::find_if(places_.begin(), places_.end(), [&](const auto& each) { return each.last() > index; });
  std::for_each(places_.begin(), kept, [this](const auto& each) { uncount(each); });
  places_.erase(places_.begin(), kept);
  if (places_.empty()) {
    terms_.clear();
    return;
  }
  const auto behind = std::upper_bound(terms_.begin(), terms_.end(), index.next(),
                                       [](log_index i, const term_run& run) { return i < run.first; });
  if (behind == terms_.begin())
    return;
  terms_.erase(terms_.begin(), std::prev(behind));
  terms_.front().first = std::max(terms_.front().first, index.next());
}

std::vector<record_place> group_log::places_in(std::uint32_t segment, std::uint64_t enough_bytes) const {
  std::vector<record_place> found;
  const auto there = bytes_by_segment_.find(segment);
  const auto wanted = there == bytes_by_segment_.end() ? 0 : std::min(there->second, enough_bytes);
  std::uint64_t bytes = 0;
  for (auto at = places_.begin(); bytes < wanted; ++at)
    if (at->segment == segment) {
      found.push_back(*at);
      bytes += record_bytes(at->payload_bytes);
    }
  return found;
}

/// Returns `places_.size()` if the record is not in the log.
std::size_t group_log::position_of(const record_place& place) const {
  const auto at = std::ranges::lower_bound(places_, place.first, {}, &record_place::first);
  const bool is_there = at != places_.end() && at->segment == place.segment && at->offset_units == place.offset_units;
  return is_there ? static_cast<std::size_t>(at - places_.begin()) : places_.size();
}

bool group_log::has_whole(const record_place& place) const {
  const auto at = position_of(place);
  return at < places_.size() && places_[at].count == place.count;
}

bool group_log::relocate(const record_place& from, record_place to) {
  const auto at = position_of(from);
  if (at == places_.size())
    return false;
  to.count = static_cast<std::uint32_t>(places_[at].last().next() - to.first); // A truncation may have come since.
  uncount(std::exchange(places_[at], to));
  bytes_by_segment_[to.segment] += record_bytes(to.payload_bytes);
  return true;
}

void group_log::merge_copies() {
  auto all = std::exchange(copies_, {});
  all.erase(all.begin(), all.upper_bound(start_.before.index));
  if (all.empty())
    return;
  for (const auto& each : places_) // A copy is newer than the record that it repeats, so the copy counts.
    all.try_emplace(each.last(), dated_place{each, term_at(each.last())});
  clear_entries();
  for (const auto& [upto, each] : all) {
    if (each.place.first != last().next() || each.term < last_term())
      clear_entries();
    push(each.place, each.term);
  }
}

bool group_log::complete() {
  merge_copies();
  const auto is_whole = places_.empty() || places_.front().first <= start_.before.index.next();
  is_partial_ = is_partial_ && !is_whole;
  return is_whole;
}

std::vector<record_place> group_log::locate(log_index first, log_index last, std::size_t max_bytes) const {
  TROUPE_ASSERT(start_.before.index < first && first <= last && last <= this->last(), "the range is in the log");
  auto at = std::prev(std::upper_bound(places_.begin(), places_.end(), first,
                                       [](log_index i, const record_place& place) { return i < place.first; }));
  std::vector<record_place> found;
  std::size_t bytes = 0;
  for (; at != places_.end() && at->first <= last && (found.empty() || bytes + at->payload_bytes <= max_bytes); ++at) {
    found.push_back(*at);
    bytes += at->payload_bytes;
  }
  return found;
}

} // namespace troupe
