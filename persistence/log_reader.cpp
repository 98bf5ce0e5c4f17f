#include "persistence/log_reader.hpp"

#include "messages/mutant.hpp"
#include "persistence/record.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe {

namespace {

/// The unit a device writes as a whole.
constexpr std::uint64_t sector_bytes = 512;

constexpr auto bad_header_words = "damaged: the segment's header does not match its checksum";

/// What `find_header` looks at.
constexpr std::uint64_t front_bytes = segment_header_bytes + record_header_bytes;

/// Is some sector's share of the bytes, which lie at `offset`, all zero, as if that sector had never been written?
bool lacks_a_sector(std::string_view bytes, std::uint64_t offset) {
  while (!bytes.empty()) {
    const auto share = std::min<std::uint64_t>(bytes.size(), sector_bytes - offset % sector_bytes);
    if (is_zero(bytes.substr(0, share)))
      return true;
    bytes.remove_prefix(share);
    offset += share;
  }
  return false;
}

record_place place_of(const record_header& header, const log_end& at) {
  return {header.first, at.segment.number, static_cast<std::uint32_t>(at.offset / record_alignment),
          header.payload_bytes, header.count};
}

std::string unreadable_words(std::uint64_t from) {
  return "the device cannot read it from offset " + std::to_string(from) + " on";
}

std::string records_words(const lsn_range& range) {
  return range.first == range.last
      ? "the record with lsn " + std::to_string(range.first)
      : "the records with lsn " + std::to_string(range.first) + " to " + std::to_string(range.last);
}

} // namespace

storage_error damage_at(std::string file, std::optional<std::uint64_t> offset, std::string reason,
                        std::optional<lsn_range> records, damage kind) {
  return {std::move(file), offset, std::move(reason), kind, records, keep_the_directory()};
}

/// The segments of the log, in order.
std::vector<std::uint32_t> log_reader::find_segments() {
  // The hint first: a log that is in use meanwhile only gets ahead of it.
  log_.hint = find_hint(files_, directory_, owner_);
  const auto hint = log_.hint ? log_.hint->says : log_hint{};
  std::vector<std::uint32_t> numbers;
  for (const auto& name : files_.list(directory_)) {
    const auto number = segment_number(name);
    if (number && *number > hint.last_segment && *number <= hint.leaving)
      log_.leaving.push_back(*number);
    else if (number && *number >= hint.first_segment)
      numbers.push_back(*number);
    else if (number || is_leftover(name))
      log_.report.removed.push_back(name);
  }
  std::sort(numbers.begin(), numbers.end());
  if (!numbers.empty() && !log_.hint)
    throw damage_at(hint_path(directory_), {},
                    "missing, though there are segments beside it: without it a log that lost its end would look "
                    "whole");
  const auto last = numbers.empty() ? hint.last_segment : std::max(numbers.back(), hint.last_segment);
  // The walk meets missing segments before these, and may be able to skip them.
  for (auto number = std::max(hint.first_segment, hint.last_segment); number <= last; ++number)
    if (!std::binary_search(numbers.begin(), numbers.end(), number))
      throw missing_segment(numbers.empty() ? hint.first_segment : number, last);
  if (last > hint.last_segment + 1)
    throw damage_at(hint_path(directory_), {},
                    "is older than the log: it knows no segment behind " + segment_name(hint.last_segment));
  durable_ = hint.durable;
  return numbers;
}

storage_error log_reader::missing_segment(std::uint32_t number, std::uint32_t last) const {
  return damage_at(path_of(number), {},
                   "missing: the log goes from " + segment_name(log_.hint->says.first_segment) + " to " + segment_name(last));
}

/// The walk goes on in that segment.
void log_reader::enter_segment(std::uint32_t number, const std::string& path, readable_file& segment) {
  const auto header = find_header(number, path, segment.front(front_bytes));
  if (!header) {
    // It was whole before the segment had its name. What lies in the segment is lost, from where the log is now.
    const auto reason = segment.unreadable_at() ? "damaged: " + unreadable_words(*segment.unreadable_at())
                                                : bad_header_words;
    throw damage_at(path, 0, reason, missing_records());
  }
  if (header->is_rebuilt) {
    log_.rebuilt_headers.push_back(*header);
    log_.report.skipped = log_.report.skipped.value_or(damage_at(path, 0, bad_header_words));
  }
  require_next(*header, path);
  enter(*header);
}

/// The header in a segment; nothing if it is bad or unreadable, and cannot be rebuilt. Throws if the segment is not this log's,
/// or not what its name says: that is no damage of bits, but somebody's work. Of `part` only the beginning counts.
std::optional<segment_header> log_reader::find_header(std::uint32_t number, const std::string& path,
                                                      const readable_part& part) const {
  if (part.bytes.size() < segment_header_bytes && part.unreadable_at)
    return std::nullopt;
  std::optional<segment_header> header;
  try {
    header = decode_segment_header(path, part.bytes, owner_);
  } catch (const storage_error& error) {
    if (error.kind() == damage::none || part.size_bytes < segment_header_bytes)
      throw;
    return rebuild_header(number, part);
  }
  if (header->number != number)
    throw damage_at(path, 0, "is segment " + std::to_string(header->number) + " by its header: renamed or copied");
  if (header->size_bytes != part.size_bytes && !is_salvaging_)
    throw damage_at(path, std::min(header->size_bytes, part.size_bytes),
                    "has " + std::to_string(part.size_bytes) + " bytes, but its header declares "
                        + std::to_string(header->size_bytes) + ": cut or extended, which no crash does");
  return header;
}

/// The first record has the header's lsn and chain, and its salted checksum proves the segment's owner and number.
std::optional<segment_header> log_reader::rebuild_header(std::uint32_t number, const readable_part& part) const {
  const auto first = decode_header(std::string_view{part.bytes}.substr(segment_header_bytes), salt_of(owner_, number));
  if (!first || part.size_bytes != whole_blocks(part.size_bytes))
    return std::nullopt;
  return make_header(number, part.size_bytes, first->header.lsn, first->header.chain);
}

segment_header log_reader::make_header(std::uint32_t number, std::uint64_t size_bytes, std::uint64_t first_lsn,
                                       std::uint32_t chain) const {
  return {owner_, number, size_bytes, salt_of(owner_, number), first_lsn, chain, true};
}

/// Of the segment behind the one the walk is in. Nothing if that is missing or damaged.
std::optional<segment_header> log_reader::find_next_header() const try {
  const auto number = log_.end->segment.number + 1;
  const auto path = find_segment(number);
  return find_header(number, path, readable_file{files_, path}.front(front_bytes));
} catch (const storage_error& altered) {
  if (altered.kind() == damage::none)
    throw;
  return std::nullopt;
}

/// Throws unless the segment begins where the one before it ended.
void log_reader::require_next(const segment_header& header, const std::string& path) const {
  if (!log_.end || is_continued_by(header))
    return;
  const auto& end = *log_.end;
  const auto lost = lsn_range{end.next_lsn, std::max(end.next_lsn, header.first_lsn) - 1};
  throw damage_at(path_of(end.segment.number), end.offset,
                  "damaged: it ends before lsn " + std::to_string(end.next_lsn) + ", but " + path + " goes on from lsn "
                      + std::to_string(header.first_lsn) + ", and was made when all before it was durable",
                  lost);
}

/// The walk goes on behind the header.
void log_reader::enter(const segment_header& header) {
  if (!log_.end)
    is_partial_ = header.first_lsn > 1;
  log_.end = log_end{header, segment_header_bytes, header.first_lsn, header.chain};
  log_.unproven = {};
  log_.salts[header.number] = header.salt;
  durable_ = std::max(durable_, header.first_lsn - 1);
  ++log_.report.segments;
  log_.report.bytes += segment_header_bytes;
}

lsn_range log_reader::missing_records() const {
  const auto next = log_.end ? log_.end->next_lsn : 1;
  return {next, std::max(next, durable_)};
}

std::optional<bad_record> log_reader::walk(const std::string& path, readable_file& segment) {
  auto& end = *log_.end;
  while (true) {
    const auto found = decode_header(segment.at(end.offset, record_header_bytes), end.segment.salt);
    if (!found)
      return look_behind(segment);
    if (auto bad = take(path, segment, *found))
      return bad;
    if (is_listed(listed_, found->header.group))
      skipped_.note_good(found->header);
    const auto size = record_bytes(found->header.payload_bytes);
    const auto offset = std::exchange(end.offset, end.offset + size);
    end.chain = found->checksum;
    ++end.next_lsn;
    durable_ = std::max(durable_, found->header.synced_upto);
    ++log_.report.records;
    log_.report.bytes += size;
    log_.used_bytes[end.segment.number] += size;
    if (end.next_lsn <= durable_ + 1)
      log_.unproven = {end.offset, {}};
    else // As it was checked: what is read anew later can be what the disk has, and that can be older.
      log_.unproven.bytes += segment.at(offset, size);
  }
}

/// Where no record begins, the log ends, and there are zeros up to the end of the segment. All of them are looked at:
/// a single bit there can be what is left of a record that was durable.
std::optional<bad_record> log_reader::look_behind(readable_file& segment) const {
  const auto offset = log_.end->offset;
  const auto is_end = segment.is_zero_from(offset);
  if (segment.unreadable_at() && (is_end || *segment.unreadable_at() < offset + record_header_bytes))
    return bad_record{offset, std::nullopt, unreadable_words(*segment.unreadable_at())};
  if (is_end || TROUPE_MUTANT(P4))
    return std::nullopt;
  return bad_record{offset, std::nullopt, "the record's header does not match its checksum"};
}

std::optional<bad_record> log_reader::take(const std::string& path, readable_file& segment,
                                           const decoded_header& found) {
  const auto& header = found.header;
  const auto& end = *log_.end;
  const auto size = record_bytes(header.payload_bytes);
  if (header.lsn != end.next_lsn || header.chain != end.chain)
    return bad_record{end.offset, size,
                      "an intact record, but lsn " + std::to_string(header.lsn) + " of the log in the place of lsn "
                          + std::to_string(end.next_lsn),
                      true};
  if (size > segment.size_bytes() - end.offset)
    return bad_record{end.offset, size, "the record passes the end of its segment", true};
  const auto bytes = segment.at(end.offset, size);
  if (bytes.size() < size)
    return bad_record{end.offset, size, unreadable_words(*segment.unreadable_at())};
  if (!is_listed(listed_, header.group))
    return std::nullopt;
  if (!bytes.ends_with(trailer_of(header.payload_bytes)))
    return bad_record{end.offset, size, "the record's trailer is not whole"};
  const auto payload = bytes.substr(record_header_bytes, header.payload_bytes);
  switch (header.type) {
  case record_type::entries:
  case record_type::copy: return take_entries(path, payload, header);
  case record_type::truncation: take_truncation(path, header); return std::nullopt;
  case record_type::start: return take_start(path, payload, header);
  }
  throw storage_error{path, end.offset,
                      "a record of type " + std::to_string(static_cast<int>(header.type))
                          + ", which this program does not know: use the program that wrote it",
                      damage::none};
}

std::optional<bad_record> log_reader::take_entries(const std::string& path, std::string_view payload,
                                                   const record_header& header) {
  const auto& end = *log_.end;
  // The bytes outlive the batch, which lives only here.
  const auto batch = batch_of(header, shared_bytes{nullptr, payload});
  if (!batch)
    return bad_record{end.offset, record_bytes(header.payload_bytes), "the entries do not match their checksum"};
  auto& group = this->group(header.group);
  group.note_content(*batch);
  if (!index_entries(header))
    throw storage_error{path, end.offset,
                        "entries from index " + std::to_string(header.first.value()) + " of term "
                            + std::to_string(header.term.value()) + " in group " + std::to_string(header.group.value())
                            + ", whose log ends at index " + std::to_string(group.last().value()) + " of term "
                            + std::to_string(group.last_term().value()) + ": the log has a hole"};
  return std::nullopt;
}

/// Adds the entries or the copy at the end to their group's log. Returns false if entries do not continue that log.
bool log_reader::index_entries(const record_header& header) {
  auto& group = this->group(header.group);
  if (header.type == record_type::copy)
    group.note_copy(place_of(header, *log_.end), header.term);
  else if (group.continues_with(header.first, header.term))
    group.append(place_of(header, *log_.end), header.term);
  else
    return false;
  return true;
}

std::optional<bad_record> log_reader::take_start(const std::string& path, std::string_view payload,
                                                 const record_header& header) {
  const auto& end = *log_.end;
  const auto start = start_of(header, payload);
  if (!start)
    return bad_record{end.offset, record_bytes(header.payload_bytes), "the start does not match its checksum"};
  if (start->before.index.value() == std::numeric_limits<log_index::rep>::max())
    throw storage_error{path, end.offset,
                        "the log of group " + std::to_string(header.group.value())
                            + " begins behind the greatest index, which no entry can follow"};
  auto& group = this->group(header.group);
  // After a loss a log can begin anew where an older snapshot ends, or at its first entry.
  const auto goes_back = start->before.index < group.start().before.index;
  if (!header.voids && (goes_back || !group.may_keep_behind(start->before)))
    throw storage_error{path, end.offset,
                        "the log of group " + std::to_string(header.group.value()) + " is to begin behind index "
                            + std::to_string(start->before.index.value()) + " of term "
                            + std::to_string(start->before.term.value()) + ", which it does not have: it has a hole"};
  group.begin(*start, header.voids, end.segment.number);
  return std::nullopt;
}

void log_reader::take_truncation(const std::string& path, const record_header& header) {
  auto& group = this->group(header.group);
  if (header.first <= group.start().before.index)
    throw storage_error{path, log_.end->offset,
                        "the log of group " + std::to_string(header.group.value()) + " is to be void from index "
                            + std::to_string(header.first.value()) + " on, which a snapshot stands for"};
  group.truncate(header.first);
}

bool log_reader::is_continued_by(const segment_header& next) const {
  const auto& end = *log_.end;
  return next.number == end.segment.number + 1 && next.first_lsn == end.next_lsn && next.chain == end.chain;
}

/// Returns what is to be undone if the record is a torn write; throws if it is damage. Nothing if it is no record at
/// all: behind the end of a segment that is full, as the next one proves, no bit matters. `last` is the last segment.
std::optional<torn_tail> log_reader::judge(const std::string& path, readable_file& segment, const bad_record& bad,
                                           std::uint32_t last) {
  const auto& end = *log_.end;
  const auto number = end.next_lsn;
  if (end.segment.number < last) {
    const auto next = find_next_header();
    if (next && is_continued_by(*next))
      return std::nullopt;
    durable_ = std::max(durable_, next ? next->first_lsn - 1 : 0);
    const auto lost = missing_records();
    throw damage_at(path, bad.offset,
                    "damaged: " + bad.why + "; " + records_words(lost) + " had been durable, or "
                        + path_of(end.segment.number + 1) + " would not be there",
                    lost);
  }
  for (auto at = bad.offset + record_alignment; !log_.report.skipped || number > durable_; at += record_alignment) {
    const auto head = segment.at(at, record_header_bytes);
    if (head.size() < record_header_bytes)
      break;
    if (const auto found = decode_header(head, end.segment.salt))
      durable_ = std::max(durable_, found->header.synced_upto);
  }
  if (number <= durable_ && !TROUPE_MUTANT(P3))
    throw damage_at(path, bad.offset,
                    "damaged: " + bad.why + "; " + records_words({number, durable_})
                        + " had been durable: a later record or the hint says so",
                    lsn_range{number, durable_});
  if (segment.unreadable_at()) // Nobody can say how it ends.
    throw damage_at(path, bad.offset,
                    "suspect: " + bad.why + ". Whether " + records_words({number, number})
                        + " was there, and durable, nothing says",
                    lsn_range{number, number}, damage::suspect);
  const auto torn = [&](const std::string& why) {
    const auto used = segment.used_up_to(bad.offset);
    TROUPE_ASSERT(used > bad.offset, "something is there to undo");
    return torn_tail{path, bad.offset, number, used - bad.offset, bad.why + why};
  };
  const auto known_bytes =
      bad.size_bytes.value_or(std::min<std::uint64_t>(record_header_bytes, segment.size_bytes() - bad.offset));
  if (!bad.is_misplaced && lacks_a_sector(segment.at(bad.offset, known_bytes), bad.offset))
    return torn("; a sector of it was never written");
  if (TROUPE_MUTANT(P3) || (!bad.is_misplaced && segment.is_zero_from(bad.offset + known_bytes - 1)))
    return torn("; its end was never written");
  throw damage_at(path, bad.offset,
                  "suspect: " + bad.why + " (" + records_words({number, number})
                      + "), and no torn write looks like this. Whether it had been durable, nothing says",
                  lsn_range{number, number}, damage::suspect);
}

/// Throws unless the log, all of which was believed, has all it must have. `path` is its last segment.
void log_reader::require_whole(const std::string& path) const {
  const auto& end = *log_.end;
  if (end.next_lsn <= durable_ && !TROUPE_MUTANT(P3) && !TROUPE_MUTANT(P4)) {
    const auto lost = lsn_range{end.next_lsn, durable_};
    throw damage_at(path, end.offset,
                    "damaged: the log ends here, but " + records_words(lost) + " had been durable, as the hint says",
                    lost);
  }
  // The number of a segment is in the hint, synced, before the first record is in the segment.
  if (end.segment.number > log_.hint->says.last_segment && end.offset > segment_header_bytes)
    throw damage_at(hint_path(directory_), {},
                    "is older than the log: it knows no segment behind " + segment_name(log_.hint->says.last_segment));
}

std::uint64_t log_reader::count_good() {
  std::vector<std::uint32_t> numbers;
  try {
    numbers = find_segments();
  } catch (const std::runtime_error&) {
    const auto first = log_.hint ? log_.hint->says.first_segment : 0;
    for (const auto& name : files_.list(directory_)) // Sorted, and so are the numbers.
      if (const auto number = segment_number(name); number && *number >= first)
        numbers.push_back(*number);
  }
  if (log_.hint && (numbers.empty() || numbers.front() != log_.hint->says.first_segment))
    return 0;
  try {
    for (const auto number : numbers) {
      const auto path = path_of(number);
      readable_file segment{files_, path};
      enter_segment(number, path, segment);
      if (walk(path, segment))
        break;
    }
  } catch (const std::runtime_error&) {
    // So far, and no further.
  }
  return log_.report.records;
}

/// Reads on after damage, up to `most_skipped_` times. Returns false if it has stopped at damage.
bool log_reader::read_segment(std::uint32_t number, std::uint32_t last) {
  const auto expected = std::exchange(next_segment_, number + 1).value_or(log_.hint->says.first_segment);
  if (number != expected && !skip_segment(missing_segment(expected, last)))
    return false;
  const auto path = find_segment(number);
  readable_file segment{files_, path};
  std::optional<segment_header> header;
  try {
    header = find_header(number, path, segment.front(front_bytes));
  } catch (const storage_error& altered) {
    if (altered.kind() == damage::none)
      throw;
    return skip_segment(altered) && number < last;
  }
  try {
    enter_segment(number, path, segment);
  } catch (const storage_error& damaged) {
    const auto next_lsn = log_.end ? log_.end->next_lsn : 1;
    if (!note_damage(damaged) || (header && header->first_lsn <= next_lsn))
      return false;
    enter(header.value_or(make_header(number, segment.size_bytes(), next_lsn)));
    if (!skip_to_record(segment, segment_header_bytes))
      return true;
  }
  while (const auto bad = walk(path, segment))
    try {
      log_.report.cut = judge(path, segment, *bad, last);
      break;
    } catch (const storage_error& damaged) {
      if (!note_damage(damaged) || !damaged.records() || damaged.kind() != damage::corrupt)
        return false;
      if ((bad->is_misplaced || !skip_entries(segment)) && !skip_to_record(segment, bad->offset + record_alignment))
        break;
    }
  return true;
}

/// Skips a segment that is missing, cut or misnamed. An operator may be able to undo that, so no start cuts the log there.
bool log_reader::skip_segment(const storage_error& altered) {
  const bool may_skip = note_damage(altered);
  if (!may_skip && !is_salvaging_)
    throw altered;
  if (may_skip)
    forget_entries();
  return may_skip;
}

void log_reader::forget_entries() {
  log_.groups.clear();
  is_partial_ = true;
  skipped_.note_gap();
}

/// Returns false if no more damage may be skipped.
bool log_reader::note_damage(const storage_error& damaged) {
  if (damages_ == most_skipped_)
    return false;
  if (damages_ == 0)
    log_.report.skipped = damaged;
  if (damages_ == 0 || skipped_.is_covered(log_)) {
    needed_damage_ = damaged;
    needless_damages_ = damages_;
  }
  ++damages_;
  return true;
}

/// Skips the bad record at the end, if its header is good and names a copy, or entries that continue their log.
/// Any record of a forgotten group may be skipped.
bool log_reader::skip_entries(readable_file& segment) {
  auto& end = *log_.end;
  const auto found = decode_header(segment.at(end.offset, record_header_bytes), end.segment.salt);
  if (!found)
    return false;
  const auto& header = found->header;
  if (is_listed(listed_, header.group)) {
    if (!skipped_.may_be_bad_entries(header) || !index_entries(header))
      return false;
    skipped_.note_bad_entries(header);
  }
  end = {end.segment, end.offset + record_bytes(header.payload_bytes), end.next_lsn + 1, found->checksum};
  log_.unproven = {end.offset, {}};
  segment.resume_at(end.offset);
  return true;
}

/// Forgets all entries so far, and finds the next good header. Returns false if the segment has none.
bool log_reader::skip_to_record(readable_file& segment, std::uint64_t from) {
  auto& end = *log_.end;
  forget_entries();
  for (auto at = from; at < segment.size_bytes(); at += record_alignment) {
    segment.resume_at(at);
    const auto found = decode_header(segment.at(at, record_header_bytes), end.segment.salt);
    if (found && found->header.lsn >= end.next_lsn) {
      end = {end.segment, at, found->header.lsn, found->header.chain};
      log_.unproven = {at, {}};
      return true;
    }
  }
  return false;
}

recovered_log log_reader::read() {
  const auto numbers = find_segments();
  if (numbers.empty())
    return std::move(log_);
  try {
    if (std::ranges::all_of(numbers, [&](auto number) { return read_segment(number, numbers.back()); })) {
      require_whole(path_of(log_.end->segment.number));
      if (damages_ == 0 || skipped_.cover(log_)) {
        require_beginnings(path_of(numbers.front()));
        log_.report.healed_hints = log_.hint->bad_copies;
        return std::move(log_);
      }
    }
  } catch (const storage_error& later) {
    note_damage(later);
  }
  throw *needed_damage_;
}

/// Throws unless each group's log begins somewhere. `path` is the first segment.
void log_reader::require_beginnings(const std::string& path) {
  for (auto& [id, group] : log_.groups)
    if (!group.complete())
      throw damage_at(path, segment_header_bytes,
                      "the log of group " + std::to_string(id.value()) + " has entries from index "
                          + std::to_string(group.places().front().first.value()) + " on, but nothing says that it "
                          + "begins behind index " + std::to_string(group.places().front().first.value() - 1)
                          + ": the log has a hole");
}

} // namespace troupe
