#include "troupe/monitors.hpp"

#include <limits>

namespace troupe {

bool monitor_table::set(const std::string& name, const monitor& what) {
  if (!erase(name) && all_.size() >= most_monitors)
    return false;
  all_.emplace(name, what);
  by_sender_.emplace(what.sender, name);
  by_silence_.emplace(what.sender.node, what.silence, name);
  return true;
}

bool monitor_table::erase(std::string_view name) {
  const auto found = all_.find(name);
  if (found == all_.end())
    return false;
  by_sender_.erase({found->second.sender, found->first});
  by_silence_.erase({found->second.sender.node, found->second.silence, found->first});
  all_.erase(found);
  return true;
}

const std::string* monitor_table::find(const down_notice& notice) const {
  const auto& about = notice.about;
  if (notice.reason == down_reason::node_silent) {
    const auto first = by_silence_.lower_bound({about.node, 0, ""});
    if (first == by_silence_.end())
      return nullptr;
    const auto& [node, silence, name] = *first;
    return node == about.node && silence <= notice.silence ? &name : nullptr;
  }
  if (notice.reason == down_reason::exited) {
    const auto first = by_sender_.lower_bound({about, ""});
    return first != by_sender_.end() && first->first == about ? &first->second : nullptr;
  }
  // The monitors of other starts lie before or behind those of this one.
  for (const auto& from : {sender_id{about.node}, sender_id{about.node, about.start, ~std::uint64_t{}}})
    if (const auto first = by_sender_.lower_bound({from, ""});
        first != by_sender_.end() && first->first.node == about.node && first->first.start != about.start)
      return &first->second;
  return nullptr;
}

std::optional<std::string> monitor_table::take(const down_notice& notice) {
  const auto* found = find(notice);
  if (found == nullptr)
    return std::nullopt;
  auto name = *found;
  erase(name);
  return name;
}

std::map<peer_id, std::int64_t> monitor_table::shortest_silences() const {
  std::map<peer_id, std::int64_t> shortest;
  for (auto each = by_silence_.begin(); each != by_silence_.end();) {
    const auto& [node, silence, name] = *each;
    shortest[node] = silence;
    each = by_silence_.lower_bound({node, std::numeric_limits<std::int64_t>::max(), ""});
  }
  return shortest;
}

} // namespace troupe
