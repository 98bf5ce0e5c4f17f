/// \file
/// Counts the groups that a host leads, and those that know no leader. Pure.
#pragma once

#include "troupe/client_messages.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <utility>

namespace troupe::groups {

/// A candidate may still name the leader whose death it has noticed.
[[nodiscard]] inline bool knows_leader(const leadership_change& news) {
  return news.leader != nobody && news.role != "candidate";
}

class leader_census {
public:
  void add(group_id group, std::string name) {
    groups_[group] = {std::move(name)};
    leaderless_.insert(group);
  }
  void remove(group_id group) {
    groups_.erase(group);
    leaderless_.erase(group);
    led_.erase(group);
  }
  void note(group_id group, const leadership_change& news) {
    const auto mark = [group](std::set<group_id>& in, bool is_in) {
      is_in ? void(in.insert(group)) : void(in.erase(group));
    };
    mark(leaderless_, !knows_leader(news));
    mark(led_, news.is_leader);
    if (knows_leader(news) && std::exchange(groups_.at(group).led_term, news.term) != news.term)
      ++leader_changes_;
  }

  [[nodiscard]] const std::set<group_id>& led() const { return led_; }
  [[nodiscard]] const std::string& name_of(group_id group) const { return groups_.at(group).name; }

  /// The host has `listed` replicas, whether or not its program runs them.
  [[nodiscard]] group_counts count(std::uint64_t listed) const {
    group_counts counts{std::max<std::uint64_t>(listed, groups_.size()), groups_.size(), led_.size(),
                        leaderless_.size(), leader_changes_};
    for (const auto group : leaderless_ | std::views::take(group_counts::most_names))
      counts.leaderless_names.push_back(name_of(group));
    return counts;
  }

private:
  struct counted {
    std::string name;
    term_number led_term = {}; ///< The last one in which it knew a leader.
  };

  std::map<group_id, counted> groups_;
  std::set<group_id> led_;
  std::set<group_id> leaderless_;
  std::uint64_t leader_changes_ = 0;
};

} // namespace troupe::groups
