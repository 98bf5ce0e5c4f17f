/// \file
/// Counts a host's groups for its state, at a cost that does not grow with their number. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "actors/groups/notice_order.hpp"
#include "messages/program.hpp"
#include "messages/program_version.hpp"
#include "troupe/client_messages.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <tuple>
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
  explicit replica_census(peer_id self) : connected_{self} {}

  /// Returns whether that is a change. `note_all` must then follow.
  bool note_host(peer_id host, bool is_connected) {
    return is_connected ? connected_.insert(host).second : connected_.erase(host) > 0;
  }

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
  [[nodiscard]] bool is_degraded(const membership& members, const membership& hosts) const {
    const auto is_sound = [&](const auto& each) {
      const auto& [id, one] = each;
      return (one.votes || one.stays_learner) && !one.voted && !hosts.has_removed(one.disk) && connected_.contains(id);
    };
    return !std::ranges::all_of(members.members, is_sound)
        || std::ranges::any_of(members.removed, &removed_member::awaits_disk);
  }

  std::set<peer_id> connected_;
  std::set<group_id> stopped_;
  std::set<group_id> degraded_;
};

/// The switch's part: what the peers of the running groups report.
class leader_census {
public:
  void add(group_id group, std::string kind, std::string name) {
    ++versions_[(groups_[group] = {std::move(name), {std::move(kind), 1, 1}}).versions];
    leaderless_.insert(group);
  }
  void remove(group_id group) {
    uncount(groups_.extract(group).mapped().versions);
    for (auto* each : {&leaderless_, &led_, &lagging_, &hung_})
      each->erase(group);
    stopped_at_.erase(group);
  }
  void note(group_id group, const peer_news& news, instant now) {
    auto& one = groups_.at(group);
    const bool is_led = knows_leader(news.leadership);
    if (news.leadership.role == "stopped")
      stopped_at_.try_emplace(group, now);
    mark_group(leaderless_, group, !is_led && !stopped_at_.contains(group));
    mark_group(led_, group, news.leadership.is_leader);
    mark_group(lagging_, group, is_led && news.is_lagging);
    mark_group(hung_, group, news.is_applier_hung);
    if (is_led && std::exchange(one.led_term, news.leadership.term) != news.leadership.term)
      ++leader_changes_;
    uncount(one.versions);
    one.versions = {std::get<0>(one.versions), news.levels.version, version_in(news.levels.own.supported)};
    ++versions_[one.versions];
  }

  [[nodiscard]] const std::set<group_id>& led() const { return led_; }
  [[nodiscard]] const std::string& name_of(group_id group) const { return groups_.at(group).name; }

  /// Completes the keeper's `counts`, which may lag.
  [[nodiscard]] group_counts count(group_counts counts, instant now) const {
    const auto name = [this](group_id group) { return name_of(group); };
    auto hanging = hung_;
    for (const auto& [group, since] : stopped_at_)
      if (now - since >= longest_stop)
        hanging.insert(group);
    counts.running = groups_.size() - stopped_at_.size();
    counts.replicas = std::max(counts.replicas, counts.running);
    counts.led = led_.size();
    counts.leader_changes = leader_changes_;
    counts.leaderless = summary_of(leaderless_, name);
    counts.lagging = summary_of(lagging_, name);
    counts.hanging = summary_of(hanging, name);
    for (const auto& [kind, version, supported] : versions_ | std::views::keys) // The lowest comes first.
      if (counts.kinds.empty() || counts.kinds.back().kind != kind)
        counts.kinds.push_back({kind, version, supported});
    return counts;
  }

private:
  /// A kind, the version in force, and the one that the program supports.
  using kind_versions = std::tuple<std::string, program_version, program_version>;
  struct counted {
    std::string name;
    kind_versions versions;
    term_number led_term = {}; ///< The last one in which it knew a leader.
  };

  void uncount(const kind_versions& versions) {
    if (--versions_.at(versions) == 0)
      versions_.erase(versions);
  }

  std::map<group_id, counted> groups_;
  std::set<group_id> led_;
  std::set<group_id> leaderless_;
  std::set<group_id> lagging_;
  std::set<group_id> hung_;
  std::map<group_id, instant> stopped_at_; ///< Their peers wait for the program's code to return.
  std::map<kind_versions, std::size_t> versions_;
  std::uint64_t leader_changes_ = 0;
};

} // namespace troupe::groups
