#include "troupe/monitors.hpp"

#include <limits>

namespace troupe {

namespace {

/// Returns the node or session whose silence ends the monitors of `sender`.
sender_id owner_of(const sender_id& sender) {
  return {sender.node, sender.node == nobody ? sender.start : 0};
}

} // namespace

bool monitor_table::set(const std::string& name, const monitor& what) {
  if (!erase(name) && all_.size() >= most_monitors)
    return false;
  all_.emplace(name, what);
  by_sender_.emplace(what.sender, name);
  by_silence_.emplace(owner_of(what.sender), what.silence, name);
  if (what.sender.node == nobody)
    changed_sessions_.insert(what.sender.start);
  return true;
}

bool monitor_table::erase(std::string_view name) {
  const auto found = all_.find(name);
  if (found == all_.end())
    return false;
  const auto& [sender, silence] = found->second;
  by_sender_.erase({sender, found->first});
  by_silence_.erase({owner_of(sender), silence, found->first});
  if (sender.node == nobody)
    changed_sessions_.insert(sender.start);
  all_.erase(found);
  return true;
}

const std::string* monitor_table::find(const down_notice& notice) const {
  const auto& about = notice.about;
  if (notice.reason == down_reason::node_silent) {
    const auto first = by_silence_.lower_bound({owner_of(about), 0, ""});
    if (first == by_silence_.end())
      return nullptr;
    const auto& [owner, silence, name] = *first;
    return owner == owner_of(about) && silence <= notice.silence ? &name : nullptr;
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

std::optional<std::string> monitor_table::take(const std::string* name) {
  if (name == nullptr)
    return std::nullopt;
  auto copy = *name;
  erase(copy);
  return copy;
}

std::optional<std::string> monitor_table::take(const down_notice& notice) {
  return take(find(notice));
}

std::optional<std::string> monitor_table::take_of_session(std::optional<std::uint64_t> session) {
  const auto first = by_sender_.lower_bound({{nobody, session.value_or(0)}, ""});
  const bool is_found =
      first != by_sender_.end() && first->first.node == nobody && (!session || first->first.start == *session);
  return take(is_found ? &first->second : nullptr);
}

std::optional<std::int64_t> monitor_table::shortest_silence(std::uint64_t session) const {
  const sender_id wanted{nobody, session};
  const auto first = by_silence_.lower_bound({wanted, 0, ""});
  if (first == by_silence_.end())
    return std::nullopt;
  const auto& [owner, silence, name] = *first;
  return owner == wanted ? std::optional{silence} : std::nullopt;
}

std::map<peer_id, std::int64_t> monitor_table::shortest_silences() const {
  std::map<peer_id, std::int64_t> shortest;
  for (auto each = by_silence_.lower_bound({{peer_id{1}}, 0, ""}); each != by_silence_.end();) {
    const auto& [owner, silence, name] = *each;
    shortest[owner.node] = silence;
    each = by_silence_.lower_bound({owner, std::numeric_limits<std::int64_t>::max(), ""});
  }
  return shortest;
}

monitor_table::session_changes monitor_table::take_session_changes() {
  session_changes changes{std::exchange(is_new_, false)};
  for (const auto session : std::exchange(changed_sessions_, {}))
    changes.silences.emplace_back(session, shortest_silence(session));
  return changes;
}

} // namespace troupe
