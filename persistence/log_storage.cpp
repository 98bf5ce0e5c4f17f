#include "persistence/log_storage.hpp"

#include "messages/disk_space.hpp"
#include "messages/mutant.hpp"
#include "persistence/record_reader.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace troupe {

namespace {

/// The hint is synced after so many syncs of the log, if no pause comes before.
constexpr std::uint64_t hint_sync_every = 64;
/// Without a spare, and without room for one, the store is full when this part of the current segment is used.
constexpr std::uint64_t full_after_part = 2;

} // namespace

log_start log_storage::start_of(group_id group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? log_start{} : found->second.start();
}

std::vector<group_id> log_storage::groups() const {
  auto all = votes_.groups();
  for (const auto& [group, log] : groups_)
    if (votes_.of(group) == hard_state{} && log.last() > log_index{})
      all.push_back(group);
  return all;
}

recovered_group log_storage::recover(group_id group, std::size_t tail_bytes) {
  check_usable();
  note_group(group);
  recovered_group found;
  found.vote = votes_.of(group);
  found.start = start_of(group);
  auto snapshots = snapshots_.find(group);
  require_no_gap(directory_ + "/snapshots", group, found.start, snapshots);
  found.snapshots = std::move(snapshots.whole);
  if (has_needed(found.snapshots, found.start.oldest_snapshot))
    std::erase_if(found.snapshots, [&](const auto& each) { return each.at.index < found.start.oldest_snapshot; });
  const auto at = groups_.find(group);
  if (at == groups_.end())
    return found;
  const auto& log = at->second;
  found.terms = log.terms();
  found.last = log.last();
  found.configurations.emplace(std::from_range, log.configurations());
  std::size_t bytes = 0;
  auto first = log.last().next();
  for (auto place = log.places().rbegin(); place != log.places().rend() && bytes < tail_bytes; ++place) {
    bytes += place->payload_bytes;
    if (bytes > tail_bytes && first <= log.last())
      break;
    first = std::max(place->first, log.start().before.index.next());
  }
  if (first <= log.last())
    found.tail = read_records(files_, resolve({group, first, log.last(), std::numeric_limits<std::size_t>::max()}));
  return found;
}

void log_storage::note_group(group_id group) {
  if (options_.listed_groups)
    options_.listed_groups->insert(group);
}

void log_storage::require_listed(group_id group) const {
  if (!is_listed(options_.listed_groups, group))
    throw storage_error{directory_, "group " + std::to_string(group.value()) + " was deleted from this disk",
                        damage::none};
}

void log_storage::forget(group_id group) {
  TROUPE_ASSERT(options_.listed_groups.has_value(), "only a log with a list of its groups forgets one");
  options_.listed_groups->erase(group);
  if (const auto log = groups_.extract(group))
    live_.remove(log.mapped());
  votes_.forget(group);
  snapshots_.forget(group);
  outdated_.erase(group);
  may_retire_ = true;
  may_copy_ = true;
}

void log_storage::submit(std::vector<log_write> writes, std::function<void()> done) {
  write(std::move(writes));
  sync();
  if (is_holding()) // The disk is full. `done` is called once there is room, and the writes are durable.
    done_ = std::move(done);
  else
    done();
}

void log_storage::write(std::vector<log_write> writes) {
  check_usable();
  TROUPE_ASSERT(!is_holding() || (unwritten_.empty() && unsynced_.empty()), "nothing is written while writes are held");
  failed_ = true; // Until it turns out well.
  unwritten_ = std::move(writes);
  write_records();
  failed_ = false;
}

void log_storage::sync() {
  check_usable();
  failed_ = true;
  if (save_votes() && !tail_.has_pending() && sync_segment()) {
    unsynced_.clear();
    relocate_copies();
    // Now, and not before: these are what the log before the start may still need.
    for (const auto& [group, index] : std::exchange(outdated_, {}))
      removals_.push_back(snapshots_.removal_below(group, index));
  }
  take_fault(last_disk_fault());
  failed_ = false;
}

void log_storage::take_fault(disk_fault& found) {
  if (found != disk_fault::none)
    fault_ = std::exchange(found, disk_fault::none);
}

/// Makes terms and votes durable. They take little room and come first: at the expense of the reserve. False if there
/// is none all the same.
bool log_storage::save_votes() {
  const auto save = [this] {
    votes_.flush();
    votes_.sync();
  };
  return if_room(save) || (!is_resource_limit(last_disk_fault()) && supply_.give_up_reserve() && if_room(save));
}

/// Puts the writes into the log, in order, up to the first record that there is no room for.
void log_storage::write_records() {
  for (auto& each : unwritten_)
    if (const auto vote = std::exchange(each.vote, std::nullopt)) {
      note_group(each.group);
      votes_.put(each.group, *vote);
    }
  if (!if_room([this] { votes_.flush(); }) && !save_votes())
    return;
  for (; next_write_ < unwritten_.size(); ++next_write_) {
    if (!write_parts(unwritten_[next_write_]))
      return;
    next_batch_ = 0;
  }
  repeat_starts();
  if (!flush())
    return;
  if (!unwritten_.empty())
    unsynced_.push_back(std::exchange(unwritten_, {})); // Until it is durable: the tail points into it.
  next_write_ = 0;
}

/// False if there is no room for the next of its parts; those before are done and gone.
bool log_storage::write_parts(log_write& write) {
  if (write.start && !begin(write.group, *write.start))
    return false;
  write.start.reset();
  if (write.truncate_from && !truncate(write.group, *write.truncate_from))
    return false;
  write.truncate_from.reset();
  for (; next_batch_ < write.append.size(); ++next_batch_)
    if (!append(write.group, write.append[next_batch_]))
      return false;
  return true;
}

bool log_storage::begin(group_id group, const log_start& start) {
  TROUPE_ASSERT(start.before.index > log_index{}, "entries begin at index 1");
  TROUPE_ASSERT(start.before.term <= votes_.of(group).current_term,
                "the term of an entry is remembered before the entry");
  auto& log = groups_[group];
  if (log.start() == start)
    return true;
  if (!make_room(record_bytes(start_payload_bytes)))
    return false;
  add_start(group, start, !log.has(start.before));
  outdated_[group] = start.oldest_snapshot;
  may_retire_ = true;
  may_copy_ = true;
  return true;
}

/// Call it after `make_room`.
void log_storage::add_start(group_id group, const log_start& start, bool voids) {
  record_header header;
  header.group = group;
  header.voids = voids;
  auto& log = groups_[group];
  live_.remove(log);
  log.begin(start, voids, tail_.add(start, header).segment);
  live_.add(log);
}

bool log_storage::truncate(group_id group, log_index from) {
  TROUPE_ASSERT(from > log_index{}, "entries begin at index 1");
  if (from > groups_[group].last())
    return true;
  if (!make_room(record_bytes(0)))
    return false;
  auto& log = groups_[group];
  live_.remove(log);
  log.truncate(from);
  live_.add(log);
  may_copy_ = true;
  if (TROUPE_MUTANT(P12))
    return true;
  record_header header;
  header.type = record_type::truncation;
  header.group = group;
  header.first = from;
  tail_.add(header, {});
  return true;
}

bool log_storage::append(group_id group, const entry_batch& batch) {
  TROUPE_ASSERT(batch.payload().size() <= largest_segment_bytes, "a batch has at most 1 GiB");
  TROUPE_ASSERT(batch.term() <= votes_.of(group).current_term, "the term of an entry is remembered before the entry");
  if (!make_room(record_bytes(batch.payload().size())))
    return false;
  const auto header = header_of(record_type::entries, group, batch);
  const auto place = tail_.add(header, batch.payload().view());
  auto& log = groups_[group];
  log.append(place, batch.term());
  log.note_content(batch);
  live_.add(place);
  return true;
}

/// Where entries alone would let segments go, writes the starts that lie in these again, further behind.
void log_storage::repeat_starts() {
  if (!may_retire_)
    return;
  const auto needed = live_.oldest_with_entries(tail_.segment().number);
  if (needed == segments_.begin()->first || live_.oldest_with_start(needed) == needed)
    return;
  for (const auto& [group, log] : groups_) { // At most once for each segment.
    if (log.start_segment() == 0 || log.start_segment() >= needed)
      continue;
    if (!make_room(record_bytes(start_payload_bytes)))
      return; // The segments stay a while.
    add_start(group, log_start{log.start()}, false);
  }
}

/// Makes sure that a record can come next. False if there is no room, now or later; everything before is then written.
bool log_storage::make_room(std::uint64_t record_bytes) {
  if (is_segment_unnoted_ && !note_segment())
    return false;
  return tail_.has_room(record_bytes) || roll(record_bytes);
}

/// Hands the records to the file, behind the terms they rest on. False if there is no room.
bool log_storage::flush() {
  if (!tail_.has_pending())
    return true;
  const bool syncs_votes = votes_.has_pending() || votes_.unsynced();
  if (!save_votes())
    return false;
  if (syncs_votes)
    report_sync();
  return tail_.flush();
}

void log_storage::report_sync() const {
  if (report_sync_)
    report_sync_();
}

/// False if there is no room.
bool log_storage::sync_segment() {
  if (!tail_.is_unsynced())
    return true;
  if (!tail_.sync())
    return false;
  if (options_.on_cached_writes && !tail_.has_direct_writes())
    std::exchange(options_.on_cached_writes, nullptr)();
  // The hint may lag behind, and does where it finds no room.
  static_cast<void>(if_room([this] { hint_->note(hint()); }));
  return true;
}

/// Has the hint know the segment that the log goes on in. False if there is no room.
bool log_storage::note_segment() {
  is_segment_unnoted_ = !if_room([this] {
    if (!TROUPE_MUTANT(P8))
      files_.sync_directory(directory_);
    report_sync();
    is_segment_unnoted_ = false;
    hint_->note_twice(hint());
    hint_->sync();
    report_sync();
  });
  return !is_segment_unnoted_;
}

/// Leaves the current segment, durable as it is, for the next. False if there is no room for one.
bool log_storage::roll(std::uint64_t record_bytes) {
  if (!flush())
    return false;
  const bool syncs_segment = tail_.is_unsynced();
  if (!sync_segment())
    return false;
  if (syncs_segment)
    report_sync();
  const auto needed = whole_blocks(segment_header_bytes + record_bytes);
  const auto header = next_header(tail_.segment().number + 1, std::max<std::uint64_t>(needed, options_.segment_bytes));
  auto segment = supply_.make_next(header);
  if (!segment)
    return false;
  segments_.at(tail_.segment().number)->used_bytes = tail_.end().offset - segment_header_bytes;
  may_copy_ = true;
  enter(header, std::move(segment));
  report_sync();
  // Before any record in it: a last segment that goes missing is missed.
  return note_segment();
}

segment_header log_storage::next_header(std::uint32_t number, std::uint64_t size_bytes) const {
  return {options_.identity,    number,           size_bytes, salt_of(options_.identity, number),
          tail_.end().next_lsn, tail_.end().chain};
}

void log_storage::enter(const segment_header& header, std::unique_ptr<file> segment) {
  tail_.enter(header, std::move(segment));
  segments_[header.number] = std::make_shared<segment_in_use>(segment_in_use{header.salt, header.size_bytes});
  free_bytes_ = files_.free_bytes(directory_);
}

log_hint log_storage::hint() const {
  const auto last = tail_.segment().number - (is_segment_unnoted_ ? 1 : 0); // Its name may not be durable.
  return {tail_.synced_upto(), segments_.begin()->first, last, cut_for_};
}

read_plan log_storage::plan_read(const log_range& range) {
  check_usable();
  require_listed(range.group);
  return [&files = files_, what = resolve(range)] { return read_records(files, what); };
}

resolved_read log_storage::resolve(const log_range& range) const {
  const auto found = groups_.find(range.group);
  TROUPE_ASSERT(found != groups_.end(), "the group has entries");
  return resolve(range, found->second.locate(range.first, range.last, range.max_bytes));
}

resolved_read log_storage::resolve(const log_range& range, const std::vector<record_place>& places) const {
  const auto& log = groups_.at(range.group);
  resolved_read what{directory_, range.group, {}, {}, range.first, range.last, range.max_bytes, first_unchecked_};
  for (const auto& place : places) {
    if (what.records.empty() || what.records.back().place.segment != place.segment)
      what.segments.push_back(segments_.at(place.segment));
    what.records.push_back({place, log.term_at(std::max(place.first, log.start().before.index.next())),
                            segments_.at(place.segment)->salt});
  }
  return what;
}

snapshot_write_plan log_storage::plan_snapshot(group_id group, const snapshot_mark& at) {
  check_usable();
  require_listed(group);
  return snapshots_.plan_write(group, at);
}

snapshot_read_plan log_storage::plan_snapshot_read(group_id group, log_index index) {
  check_usable();
  require_listed(group);
  return snapshots_.plan_read(group, index, index >= start_of(group).before.index);
}

std::optional<chore> log_storage::next_chore() {
  if (chore_running_ || failed_)
    return std::nullopt;
  std::ranges::move(snapshots_.removals_of_forgotten(), std::back_inserter(removals_));
  auto next = retire_prefix();
  if (!next && !removals_.empty())
    next = [] {};
  if (!next && hint_->unsynced() >= hint_sync_every)
    next = hint_->plan_sync();
  if (!next)
    next = supply_.next_chore(tail_.end().offset, is_full(), tail_.usual_sync_bytes() >= options_.large_sync_bytes);
  if (!next && is_holding())
    next = [] {}; // There is room again for the usual, and what is held is larger: its end is the time to try.
  copy_step_ = plan_copies();
  if (!next && copy_step_)
    next = [] {};
  // Old snapshots and copies go with any chore: under load there are always segments to retire.
  std::ranges::move(std::exchange(removals_, {}), std::back_inserter(*removals_under_way_));
  if (next)
    next = [removals = removals_under_way_, other = std::move(*next), step = copy_step_, fault = fault_of_chore_] {
      last_disk_fault() = disk_fault::none;
      std::erase_if(*removals, [](const chore& remove) { return if_room(remove); });
      other();
      *fault = std::exchange(last_disk_fault(), disk_fault::none);
      if (step)
        step->read();
    };
  chore_running_ = next.has_value();
  return next;
}

void log_storage::chore_done() {
  TROUPE_ASSERT(chore_running_, "a chore was given out");
  chore_running_ = false;
  take_fault(*fault_of_chore_);
  supply_.chore_done();
  look_after_leaving();
  write_copies();
  if (!is_holding())
    return;
  check_usable();
  failed_ = true;
  write_records();
  failed_ = false;
  sync();
  if (!is_holding() && done_)
    std::exchange(done_, nullptr)();
}

bool log_storage::is_full() const {
  return is_holding()
      || (supply_.lacks_room()
          && (!supply_.has_reserve() || tail_.end().offset >= tail_.segment().size_bytes / full_after_part));
}

// Compaction raises no alarm: a chore removes only files that the log has outgrown before.
std::optional<std::string> log_storage::find_missing_file() try {
  for (const auto& path : options_.needed_files)
    if (files_.size_of(path) == 0)
      return path;
  if (!votes_.is_in_place())
    return votes_.path();
  if (!hint_->is_in_place())
    return hint_path(directory_);
  if (auto path = find_missing_segment())
    return path;
  if (options_.listed_groups)
    return std::nullopt;
  std::map<group_id, log_index> starts;
  for (const auto& [group, log] : groups_)
    if (log.start().before.index > log_index{})
      starts[group] = log.start().before.index;
  return snapshots_.find_missing(starts);
} catch (const io_error&) {
  return std::nullopt; // A failed look proves nothing. For example, the process may be out of descriptors.
}

/// A segment keeps its size. Writes to an emptied one make it long again, but leave a hole where its header was.
std::optional<std::string> log_storage::find_missing_segment() {
  const auto last = tail_.segment().number;
  const auto path_of = [this](std::uint32_t number) { return directory_ + "/" + segment_name(number); };
  const auto first_needed = oldest_needed();
  if (!tail_.has_name(path_of(last)))
    return path_of(last);
  for (auto each = segments_.lower_bound(first_needed); each != segments_.end(); ++each)
    if (files_.size_of(path_of(each->first)) < std::max<std::uint64_t>(each->second->size_bytes, 1))
      return path_of(each->first);
  for (auto number = std::max(first_needed, first_unchecked_); number <= last; ++number)
    if (!has_header(*files_.open(path_of(number), open_mode::read)))
      return path_of(number);
  first_unchecked_ = last;
  return std::nullopt;
}

std::optional<chore> log_storage::when_idle() {
  if (failed_ || hint_->unsynced() == 0)
    return std::nullopt;
  if (!if_room([this] { hint_->note_twice(hint()); }))
    return std::nullopt;
  return hint_->plan_sync();
}

/// The segments that no group needs any more leave the log: first the hint knows, durably, then their names go.
std::optional<chore> log_storage::retire_prefix() {
  if (!may_retire_ || tail_.has_pending() || tail_.is_unsynced() || is_segment_unnoted_)
    return std::nullopt;
  const auto first = segments_.begin()->first;
  const auto needed = oldest_needed();
  may_retire_ = needed > first;
  for (auto each = segments_.begin(); each->first < needed; ++each)
    if (each->second.use_count() > 1)
      return std::nullopt; // Somebody is going to read there.
  if (!may_retire_ && !leaving_)
    return std::nullopt;
  auto without = hint();
  without.first_segment = needed;
  if (!if_room([&] { hint_->note_twice(without); }))
    return std::nullopt; // Later, then.
  segments_.erase(segments_.begin(), segments_.find(needed));
  may_retire_ = false;
  leaving_ = std::make_shared<leaving_segments>(leaving_segments{leaving_ ? leaving_->first : first, false});
  return [note = hint_->plan_sync(), retire = supply_.retire(leaving_->first, needed), leaving = leaving_] {
    leaving->are_gone = note() && if_room(retire);
  };
}

/// The names of segments that have left the log stay where a call found no room: they are tried again with
/// those that leave next, and on a full disk whenever room is looked for.
void log_storage::look_after_leaving() {
  if (leaving_ && leaving_->are_gone) {
    leaving_.reset();
    may_copy_ = true;
  }
  may_retire_ = may_retire_ || (leaving_ && is_full());
}

std::uint32_t log_storage::oldest_needed() const {
  return live_.oldest_with_start(live_.oldest_with_entries(tail_.segment().number));
}

void log_storage::check_usable() const {
  if (failed_ && !TROUPE_MUTANT(P6))
    throw storage_error{directory_,
                        "an earlier write failed: what the disk holds is unknown until the node starts again"};
}

} // namespace troupe
