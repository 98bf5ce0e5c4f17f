// How a log is opened and closed. See log_storage.hpp.
#include "messages/mutant.hpp"
#include "persistence/log_storage.hpp"

#include "persistence/loss.hpp"
#include "persistence/new_beginning.hpp"
#include "persistence/skipped_damage.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace troupe {

namespace {

/// Is there a segment, or what a start that was cut short would have made one?
bool has_segments(file_system& files, const std::string& directory) {
  const auto names = files.list(directory);
  const auto is_draft = [](const std::string& name) {
    return is_leftover(name) && segment_number(name.substr(0, segment_name(1).size()));
  };
  return std::any_of(names.begin(), names.end(),
                     [&](const auto& name) { return segment_number(name) || is_draft(name); });
}

/// Makes the directory before the members that need it.
std::string made(file_system& files, std::string directory, bool must_exist) {
  if (must_exist && !files.exists(directory))
    throw storage_error{directory,
                        "missing, though this node has had a log: its votes and what it has acknowledged are gone. "
                        "Put back the directory itself, never an older copy"};
  if (must_exist && !has_segments(files, directory))
    throw storage_error{directory,
                        "has no segment: what this node has acknowledged is missing. " + keep_the_directory()};
  files.make_directories(directory);
  return directory;
}

recovered_log read(file_system& files, const std::string& directory, const log_options& options) {
  return options.may_lose ? read_log_or_good_part(files, directory, options.identity, options.listed_groups)
                          : read_whole_log(files, directory, options.identity, options.listed_groups);
}

/// Returns the error for an `operation` that has just found no room.
io_error no_room_to(const char* operation, const std::string& directory) {
  const auto fault = std::max(last_disk_fault(), disk_fault::no_space);
  switch (fault) {
  case disk_fault::quota: return {operation, directory, EDQUOT};
  case disk_fault::no_descriptors: return {operation, directory, EMFILE};
  case disk_fault::file_too_large: return {operation, directory, EFBIG};
  default: return {operation, directory, ENOSPC, fault};
  }
}

} // namespace

log_storage::log_storage(file_system& files, std::string directory, log_options options)
    : log_storage{files, directory, options, read(files, made(files, directory, options.must_exist), options)} {}

log_storage::log_storage(file_system& files, std::string directory, log_options options, recovered_log log)
    : files_{files}, directory_{std::move(directory)}, options_{options},
      votes_{files_, directory_, options_.identity, !options.must_exist && !log.end, options.listed_groups},
      snapshots_{files_, directory_ + "/snapshots", options_.identity},
      supply_{files_, directory_, whole_blocks(options.segment_bytes), options.prewrite} {
  TROUPE_ASSERT(options_.segment_bytes >= smallest_segment_bytes && options_.segment_bytes <= largest_segment_bytes,
                "a segment has 4 KiB to 1 GiB");
  options_.segment_bytes = whole_blocks(options_.segment_bytes);
  if (!log.end && !votes_.groups().empty())
    throw storage_error{directory_ + "/" + segment_name(1),
                        "missing, though the file `votes` shows that there was a log. " + keep_the_directory()};
  judge(log);
  // All is read and trusted: only now is anything changed. First what was read and decides what is done is written
  // again: after a sync that failed it may be in the machine's memory alone, and a sync would not save it.
  report_.healed_votes = votes_.stale();
  with_reserve(files_, directory_, [&] { votes_.write_again(); });
  if (log.end) {
    hint_.emplace(files_, directory_, options_.identity, log.hint->generation);
    with_reserve(files_, directory_, [&] { hint_->write_again(*log.hint); });
  }
  with_reserve(files_, directory_, [&] { write_rebuilt_headers(files_, directory_, log); });
  if (auto& lost = report_.lost; lost && lost->loss == 0)
    lost->loss = votes_.declare_loss();
  if (log.end)
    with_reserve(files_, directory_, [&] { undo_torn_write(files_, directory_, log, *hint_); });
  remove_leftovers(files_, directory_, log.report); // Before more is written: they take room.
  if (report_.lost)
    cut_log(files_, directory_, log, *hint_, *report_.lost);
  sync_segments(log);
  if (log.end)
    with_reserve(files_, directory_, [&] { make_durable(files_, directory_, log); });
  tidy_snapshots(); // Not before the starts in the log are durable that have no use for them.
  if (log.end)
    adopt(std::move(log));
  else
    create();
  for (const auto& [group, entries] : groups_)
    live_.add(entries);
  begin_anew();
  // Last: from now on the loss may be told, and whatever is missing is not of its making.
  cut_for_ = std::max(cut_for_, votes_.newest_loss());
  with_reserve(files_, directory_, [this] {
    hint_->note_twice(hint());
    hint_->sync();
  });
  take_fault(last_disk_fault());
}

/// Takes what was read, if it can be trusted; changes nothing on the disk.
void log_storage::judge(recovered_log& log) {
  report_ = log.report;
  if (const auto unfinished = unfinished_loss(votes_, log.hint); unfinished != 0) {
    if (!report_.lost) // All that is left to do are steps that do not show in the records.
      report_.lost.emplace(
          storage_error{directory_ + "/" + segment_name(log.end->segment.number), log.end->offset,
                        "the log was cut here by an earlier start, which ended before it could say so"});
    report_.lost->loss = unfinished;
  }
  try {
    require_remembered_terms(directory_, log.groups, votes_);
    groups_ = std::move(log.groups);
    judge_snapshots();
  } catch (const storage_error& besides) {
    if (!report_.lost)
      throw;
    throw combined_error(report_.lost->cause, besides);
  }
}

/// A failed sync is never retried. Unless snapshots replace its segment, only a new start finds out what it has left.
void log_storage::sync_segments(const recovered_log& log) {
  skipped_damage skipped{files_, directory_, options_.identity, options_.listed_groups};
  for (const auto& [number, salt] : log.salts)
    try {
      sync_file(files_, directory_ + "/" + segment_name(number));
    } catch (const io_error& failure) {
      skipped.note_bad_segment(groups_, number);
      if (!failure.is_unreadable() || number == log.end->segment.number || !skipped.cover(groups_, number))
        throw;
      report_.skipped = report_.skipped.value_or(storage_error{failure.path(), 0, failure.what()});
    }
}

/// Takes up a log that was read.
void log_storage::adopt(recovered_log log) {
  cut_for_ = log.hint->says.cut_for;
  // A crash may have come before the hint knew the last segment. It must know it before this start writes there.
  if (auto says = log.hint->says; std::exchange(says.last_segment, log.end->segment.number) < log.end->segment.number)
    with_reserve(files_, directory_, [&] {
      hint_->note_twice(says);
      hint_->sync();
    });
  for (const auto& [number, salt] : log.salts) {
    segment_in_use found{salt, 0, log.used_bytes[number]};
    const auto path = directory_ + "/" + segment_name(number);
    static_cast<void>(if_readable([&] { found.size_bytes = files_.size_of(path); })); // It may have been skipped.
    segments_[number] = std::make_shared<segment_in_use>(found);
  }
  first_unchecked_ = log.end->segment.number;
  // A skipped segment stays in the hint until it retires. Before that, the new starts may not be durable.
  segments_.try_emplace(log.hint->says.first_segment, std::make_shared<segment_in_use>());
  auto segment = files_.open(directory_ + "/" + segment_name(log.end->segment.number), open_mode::update);
  const auto has_its_room = segment->is_overwritten_in_place();
  tail_.take_up(*log.end, std::move(segment));
  supply_.take_stock();
  if (report_.skipped)
    supply_.reuse_none_up_to(log.end->segment.number);
  if (!has_its_room) // The next one does. If there is no room for it, this one will do as long as there is some.
    static_cast<void>(roll(0));
}

void log_storage::create() {
  report_.created = true;
  // Before the first segment: from then on a missing hint is damage.
  hint_file::create(files_, directory_, options_.identity);
  const auto first = next_header(1, options_.segment_bytes);
  auto segment = supply_.make_first(first);
  if (!segment)
    throw no_room_to("make the first segment of the log in", directory_);
  if (!TROUPE_MUTANT(P8))
    files_.sync_directory(directory_);
  enter(first, std::move(segment));
  hint_.emplace(files_, directory_, options_.identity, 2);
}

log_storage::~log_storage() {
  if (failed_)
    return;
  try {
    hint_->note_twice(hint());
    hint_->sync();
  } catch (const io_error&) {
    // Nobody is told anything any more; the next start finds out what the disk holds.
  }
}

/// Reads all snapshots, and changes nothing. Throws if a needed one is missing, unless the groups are listed.
/// Then `recover` throws for that group alone.
void log_storage::judge_snapshots() {
  static const found_snapshots none;
  const auto& all = snapshots_.read_all(options_.listed_groups);
  const bool is_shared = votes_.groups().size() > 1;
  for (const auto& [group, log] : groups_) {
    const auto at = all.find(group);
    const auto& found = at == all.end() ? none : at->second;
    const bool has_failed = options_.listed_groups && lacks_snapshot(log.start(), found);
    if (report_.lost && (is_without_beginning(group) || lacks_damaged_snapshot(log, found) || has_failed))
      if (const auto start = new_beginning(log, found, votes_.of(group).current_term, is_shared);
          start || options_.listed_groups) {
        beginnings_[group] = start.value_or(log_start{});
        report_.begun_anew[group] = beginnings_[group].before.index;
        continue;
      }
    if (is_without_beginning(group))
      throw storage_error{directory_ + "/snapshots",
                          "the log of group " + std::to_string(group.value()) + " has entries from index "
                              + std::to_string(log.places().front().first.value())
                              + " on before what is bad, and there is no snapshot of what they follow",
                          damage::corrupt,
                          {},
                          keep_the_directory()};
    if (!has_failed)
      require_no_gap(directory_ + "/snapshots", group, log.start(), found);
  }
  for (const auto& [group, found] : all) {
    report_.damaged_snapshots.insert(report_.damaged_snapshots.end(), found.damaged.begin(), found.damaged.end());
    if (!beginnings_.contains(group) && !(options_.listed_groups && lacks_snapshot(start_of(group), found))
        && has_needed(found.whole, start_of(group).oldest_snapshot))
      outdated_[group] = start_of(group).oldest_snapshot;
  }
}

/// Is what damage has left of the group's log none?
bool log_storage::is_without_beginning(group_id group) const {
  return report_.lost
      && std::count(report_.lost->without_beginning.begin(), report_.lost->without_beginning.end(), group) > 0;
}

/// Writes down, durably, where groups begin anew, or begin after skipped damage.
void log_storage::begin_anew() {
  if (report_.skipped)
    for (const auto& [group, log] : groups_)
      if (log.start_segment() != 0)
        beginnings_.try_emplace(group, log.start());
  for (const auto& [group, start] : std::exchange(beginnings_, {})) {
    if (!make_room(record_bytes(start_payload_bytes)))
      throw no_room_to("make a segment of the log in", directory_);
    add_start(group, start, report_.begun_anew.contains(group));
  }
  if (!flush() || !sync_segment())
    throw no_room_to("write where the log begins anew in", directory_);
}

/// A crash may have come between a start and the removal of what it had no use for. Unless they are all there is.
void log_storage::tidy_snapshots() {
  for (auto& each : snapshots_.sync_all())
    report_.damaged_snapshots.push_back(std::move(each));
  for (auto& name : snapshots_.open())
    report_.removed.push_back("snapshots/" + std::move(name));
  for (const auto& each : std::exchange(outdated_, {}))
    unless_full([&] { snapshots_.remove_below(each.first, each.second); });
}

} // namespace troupe
