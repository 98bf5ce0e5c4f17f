// How a log with several groups copies live records forward. See log_storage.hpp and copy_rules.hpp.
//
// A chore reads the records. Its end appends and syncs their copies. Only then does the index point to the copies, so
// the old segment stays until they are durable. Groups may write at any time between these stages.
#include "persistence/log_storage.hpp"

#include "messages/mutant_names.hpp"
#include "persistence/copy_rules.hpp"

#include <limits>
#include <ranges>
#include <utility>

namespace troupe {

/// A log with one group never copies, unless it forgets groups: their dead records may follow that group's live ones.
bool log_storage::has_several_groups() const {
  const auto has_records = [](const group_log& log) { return log.start_segment() != 0 || !log.places().empty(); };
  return options_.listed_groups
      || !(groups_ | std::views::values | std::views::filter(has_records) | std::views::drop(1)).empty();
}

/// Returns the next step, if one is due. A step without records only repeats the starts in its segment.
std::shared_ptr<copy_step> log_storage::plan_copies() {
  // After a step that failed, the next one waits for a change. On a full disk, the persister paces the tries.
  if (!has_several_groups() || !unsynced_copies_.empty() || !(std::exchange(may_copy_, false) || is_full()))
    return nullptr;
  const auto oldest = oldest_needed();
  if (!is_worth_copying(measure_usage(live_, segments_, oldest), options_.segment_bytes, is_short_of_room())
      || !has_room_to_copy(oldest))
    return nullptr;
  auto step = std::make_shared<copy_step>(files_, oldest);
  for (const auto& [group, log] : groups_)
    if (const auto places = log.places_in(oldest, step->wanted_bytes()); !places.empty())
      step->add(resolve({group, log.start().before.index.next(), log.last(), std::numeric_limits<std::size_t>::max()},
                        places));
  return step;
}

/// On a full disk, copies take room only if that gives a segment back. So one segment leaves before the next is begun.
bool log_storage::has_room_to_copy(std::uint32_t segment) const {
  if (!is_short_of_room())
    return true;
  if (tail_.has_pending() || votes_.has_pending() || leaving_ || segment != segments_.begin()->first)
    return false;
  const bool has_next = supply_.has_spare() || supply_.has_reserve();
  return can_empty(
      groups_, segment,
      {tail_.segment().size_bytes - tail_.end().offset, has_next ? options_.segment_bytes - segment_header_bytes : 0});
}

void log_storage::write_copies() {
  const auto step = std::exchange(copy_step_, nullptr);
  if (!step)
    return;
  auto copies = step->take();
  if (failed_ || !has_room_to_copy(step->segment()))
    return;
  failed_ = true; // Until it turns out well.
  const auto first_lsn = tail_.end().next_lsn;
  for (auto& each : copies) {
    const auto log = groups_.find(each.group); // The group may have been forgotten meanwhile.
    if (log == groups_.end() || (!log->second.has_whole(each.from) && !TROUPE_MUTANT(copies_dropped_entries)))
      continue;
    const auto payload = each.entries.payload().view();
    if (!make_room(record_bytes(payload.size())))
      break;
    each.to = tail_.add(header_of(record_type::copy, each.group, each.entries), payload);
    unsynced_copies_.push_back(std::move(each));
  }
  may_retire_ = true;
  repeat_starts();
  const bool has_written = tail_.end().next_lsn != first_lsn;
  may_copy_ = may_copy_ || has_written;
  static_cast<void>(flush()); // Without room, the copies are held like any write.
  failed_ = false;
  sync();
  if (has_written && !is_holding()) // Writes that have waited for this sync must not take the disk for hung.
    report_sync();
  supply_.chore_done(); // A copy that lacked a larger segment must not leave the disk marked as full.
}

/// Call it only when all records are durable.
void log_storage::relocate_copies() {
  for (const auto& each : std::exchange(unsynced_copies_, {})) {
    if (const auto log = groups_.find(each.group); log != groups_.end() && log->second.relocate(each.from, each.to)) {
      live_.remove(each.from);
      live_.add(each.to);
    }
    may_retire_ = true;
    may_copy_ = true;
  }
}

} // namespace troupe
