#include "persistence/new_beginning.hpp"

#include <algorithm>

namespace troupe {

std::optional<log_start> new_beginning(const group_log& left, const found_snapshots& found, term_number remembered,
                                       bool may_have_copies) {
  const bool needs_snapshot = !may_have_copies || left.start().before.index > log_index{};
  if (needs_snapshot && found.whole.empty() && found.damaged.empty())
    return std::nullopt;
  // A snapshot can be durable before the term it was made in: its node was not in that term.
  const auto newest = std::find_if(found.whole.rbegin(), found.whole.rend(),
                                   [&](const snapshot_mark& each) { return each.at.term <= remembered; });
  if (newest == found.whole.rend())
    return log_start{};
  return log_start{newest->at, newest->time, std::min(left.start().oldest_snapshot, newest->at.index)};
}

bool lacks_damaged_snapshot(const group_log& left, const found_snapshots& found) {
  return lacks_snapshot(left.start(), found) && !found.damaged.empty();
}

} // namespace troupe
