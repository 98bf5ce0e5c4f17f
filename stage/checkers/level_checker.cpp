#include "stage/checkers/level_checker.hpp"

#include "messages/feature_level.hpp"
#include "messages/features.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe {

void level_checker::promised(const uuid& disk, feature_level level) {
  promises_[disk] = std::max(promises_[disk], level);
}

void level_checker::applies(peer_id node, log_index index, feature_level level, const membership& members) {
  const auto fail = [&](const std::string& why) {
    judge_.fail("I19: node " + text(node) + " applies entry " + text(index) + " at "
                + name_of_level(level, level_in(level)) + ", and " + why);
  };
  for (const auto& [other, range] : ranges_) {
    const auto conflict = other > level ? range.first : range.second;
    if (other != level && (other > level ? conflict <= index : conflict >= index))
      return fail("entry " + text(conflict) + " was applied at " + name_of_level(other, level));
  }
  auto& [first, last] = ranges_.try_emplace(level, index, log_index{}).first->second;
  first = std::min(first, index);
  if (index <= last)
    return; // The promises were checked when the first node applied it.
  last = index;
  for (const auto& [id, member] : members.members)
    if (has_feature(level, feature::level_entries) && !member.is_invited() && promises_[member.disk] < level)
      return fail("node " + text(id) + " has not promised that level");
}

} // namespace troupe
