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
std::size_t log_reader::count_needless_damage(const std::vector<std::uint32_t>& numbers) try {
  for (const auto number : numbers)
    if (!read_segment(number, numbers.back()))
      return needless_damages_;
  return skipped_.is_covered(log_) ? damages_ : needless_damages_;
} catch (const storage_error&) {
  return needless_damages_;
}

recovered_log log_reader::salvage(const storage_error& cause) {
  is_salvaging_ = true;
  return read_good_part(cause, false);
}

recovered_log log_reader::read_good_part(const storage_error& cause, bool may_be_draft) {
  may_be_draft_ = may_be_draft;
  log_.hint = find_hint(files_, directory_, owner_);
  if (!log_.hint)
    throw damage_at(hint_path(directory_), {}, "missing");
  const auto hint = log_.hint->says;
  const auto is_leaving = [&](std::uint32_t number) { return number > hint.last_segment && number <= hint.leaving; };
  auto last = std::max(hint.first_segment, hint.last_segment);
  const auto names = files_.list(directory_);
  std::vector<std::uint32_t> numbers;
  for (const auto& name : names)
    if (const auto number = segment_number(name); number && !is_leaving(*number) && *number >= hint.first_segment) {
      last = std::max(last, *number);
      if (is_salvaging_)
        numbers.push_back(*number);
    }
  std::vector<std::string> segments;
  for (auto number = hint.first_segment; number <= last && !is_salvaging_; ++number) {
    segments.push_back(find_segment(number));
    numbers.push_back(number);
  }
  durable_ = hint.durable;
  most_skipped_ = log_reader{*this}.count_needless_damage(numbers);
  for (const auto number : numbers)
    if (!read_segment(number, numbers.back()))
      break;
  if (!log_.end && is_salvaging_)
    throw cause;
  if (!log_.end) { // Even the first header is lost, so the log begins anew.
    const auto size_bytes = readable_file{files_, segments.front()}.size_bytes();
    enter(make_header(numbers.front(), whole_blocks(std::max<std::uint64_t>(size_bytes, segment_header_bytes)), 1));
  }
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
               || (is_leftover(name) && std::count(segments.begin(), segments.end(), directory_ + "/" + name) == 0)) {
      log_.report.removed.push_back(name);
    }
  }
  log_.report.healed_hints = log_.hint->bad_copies;
  return std::move(log_);
}

} // namespace troupe
