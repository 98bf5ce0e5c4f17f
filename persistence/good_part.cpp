// What is good of a log that is damaged. See recovery.hpp.
#include "persistence/log_reader.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

/// Where the segment lies. Throws if it is not there.
std::string log_reader::find_segment(std::uint32_t number) const {
  if (const auto path = path_of(number); files_.exists(path))
    return path;
  if (const auto draft = draft_of(path_of(number)); may_be_draft_ && files_.exists(draft))
    return draft;
  throw damage_at(path_of(number), {}, "missing");
}

/// Walks these segments, and returns how many damaged places can be skipped without a loss.
std::size_t log_reader::count_needless_damage(const std::set<std::uint32_t>& numbers) try {
  for (const auto number : numbers)
    if (!read_segment(number, *numbers.rbegin()))
      return needless_damages_;
  return skipped_.is_covered(log_) ? damages_ : needless_damages_;
} catch (const storage_error&) {
  return needless_damages_;
}

recovered_log log_reader::salvage(const storage_error& cause) {
  is_salvaging_ = true;
  skipped_.ignore_lost_groups();
  return read_good_part(cause, false);
}

recovered_log log_reader::read_good_part(const storage_error& cause, bool may_be_draft) {
  may_be_draft_ = may_be_draft;
  log_.hint = find_hint(files_, directory_, owner_);
  if (!log_.hint)
    throw damage_at(hint_path(directory_), {}, "missing");
  const auto hint = log_.hint->says;
  const auto is_leaving = [&](std::uint32_t number) { return number > hint.last_segment && number <= hint.leaving; };
  const auto names = files_.list(directory_);
  std::set<std::uint32_t> numbers;
  for (const auto& name : names)
    if (const auto number = segment_number(name); number && !is_leaving(*number) && *number >= hint.first_segment)
      numbers.insert(*number);
  const auto last = std::max({hint.first_segment, hint.last_segment, numbers.empty() ? 0 : *numbers.rbegin()});
  std::set<std::string> drafts;
  for (const auto& name : names)
    if (const auto number = segment_number(name.substr(0, segment_name(1).size())).value_or(0);
        may_be_draft && number >= hint.first_segment && number <= last && name == draft_of(segment_name(number))
        && numbers.insert(number).second)
      drafts.insert(name);
  durable_ = hint.durable;
  most_skipped_ = log_reader{*this}.count_needless_damage(numbers);
  for (const auto number : numbers)
    if (!read_segment(number, *numbers.rbegin()))
      break;
  if (!log_.end && is_salvaging_)
    throw cause;
  if (!log_.end) { // Even the first header is lost, so the log begins anew.
    const auto size_bytes = readable_file{files_, find_segment(hint.first_segment)}.size_bytes();
    enter(make_header(hint.first_segment, whole_blocks(std::max<std::uint64_t>(size_bytes, segment_header_bytes)), 1));
  }
  for (auto number = log_.end->segment.number; number < last && !is_salvaging_; ++number)
    static_cast<void>(find_segment(number + 1));
  if (damages_ > 0 && !skipped_.cover(log_))
    throw *log_.report.skipped; // The device has read differently the second time.

  log_.report.cut.reset();
  log_.report.lost.emplace(cause);
  for (auto& [id, group] : log_.groups)
    if (!group.complete())
      log_.report.lost->without_beginning.push_back(id);
  for (const auto& name : names) {
    const auto other = segment_number(name);
    if (other && *other > log_.end->segment.number) {
      // Not for its sake: nothing of another's, of a newer program's or with a wrong name is taken for damage.
      const auto path = path_of(*other);
      if (!is_leaving(*other) && !is_salvaging_)
        static_cast<void>(find_header(*other, path, readable_file{files_, path}.front(segment_header_bytes)));
      log_.leaving.push_back(*other);
    } else if ((other && *other < hint.first_segment)
               || (is_leftover(name) && !drafts.contains(name))) {
      log_.report.removed.push_back(name);
    }
  }
  log_.report.healed_hints = log_.hint->bad_copies;
  return std::move(log_);
}

} // namespace troupe
