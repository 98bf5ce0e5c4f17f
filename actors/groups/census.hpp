/// \file
/// Counts a host's groups for its state, at a cost that does not grow with their number. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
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

inline void mark_group(std::set<group_id>& groups, group_id group, bool is_in) {
  is_in ? void(groups.insert(group)) : void(groups.erase(group));
}

[[nodiscard]] troubled_groups summary_of(const std::set<group_id>& groups, const auto& name_of) {
  troubled_groups summary{groups.size(), groups.empty() ? group_id{} : *groups.begin()};
  summary.names.assign_range(groups | std::views::take(troubled_groups::most_names) | std::views::transform(name_of));
  return summary;
}

/// The keeper's part: the replicas that do not run, and the groups that lack a sound member.
class replica_census {
public:
  /// `is_stopped`: that replica is listed, and has no peer.
  void note_replica(group_id group, bool is_stopped) { mark_group(stopped_, group, is_stopped); }

  /// The catalog's entry of that group may have changed.
  void note_entry(group_id group, const catalog& present, const membership& hosts) {
    const auto* entry = present.find(group);
    mark_group(degraded_, group, entry != nullptr && is_degraded(entry->members, hosts));
  }
  /// The hosts have changed, or the whole catalog.
  void note_all(const catalog& present, const membership& hosts) {
    degraded_.clear();
    for (const auto& [group, entry] : present.groups())
      note_entry(group, present, hosts);
  }

  /// `listed` maps the ids of this disk's replicas to something with a `name`.
  [[nodiscard]] group_counts count(const catalog& present, const auto& listed) const {
    const auto newest_in = [](const auto& groups) { return groups.empty() ? group_id{} : groups.rbegin()->first; };
    return {.replicas = listed.size(),
            .stopped = summary_of(stopped_, [&](group_id group) { return listed.at(group).name; }),
            .degraded = summary_of(degraded_, [&](group_id group) { return present.find(group)->name; }),
            .newest = std::max(newest_in(present.groups()), newest_in(listed))};
  }

private:
  [[nodiscard]] static bool is_degraded(const membership& members, const membership& hosts) {
    const auto is_sound = [&](const member_record& one) {
      return (one.votes || one.stays_learner) && !one.voted && !hosts.has_removed(one.disk);
    };
    return !std::ranges::all_of(members.members | std::views::values, is_sound)
        || std::ranges::any_of(members.removed, &removed_member::awaits_disk);
  }

  std::set<group_id> stopped_;
  std::set<group_id> degraded_;
};

/// The switch's part: the running groups that this host leads, and those that know no leader.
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
    mark_group(leaderless_, group, !knows_leader(news));
    mark_group(led_, group, news.is_leader);
    if (knows_leader(news) && std::exchange(groups_.at(group).led_term, news.term) != news.term)
      ++leader_changes_;
  }

  [[nodiscard]] const std::set<group_id>& led() const { return led_; }
  [[nodiscard]] const std::string& name_of(group_id group) const { return groups_.at(group).name; }

  /// Completes the keeper's `counts`, which may lag.
  [[nodiscard]] group_counts count(group_counts counts) const {
    counts.running = groups_.size();
    counts.replicas = std::max(counts.replicas, counts.running);
    counts.led = led_.size();
    counts.leader_changes = leader_changes_;
    counts.leaderless = summary_of(leaderless_, [this](group_id group) { return name_of(group); });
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
