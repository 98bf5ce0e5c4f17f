#include "app/cli/members/applied_watch.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <set>
#include <vector>

namespace troupe {

namespace {

struct reported_replica {
  std::uint64_t node;
  std::uint64_t last;
  std::uint64_t applied;
  std::uint64_t durable; ///< A follower applies committed entries without waiting for its own disk.
};

reported_replica replica_in(std::uint64_t node, const nlohmann::json& figures) {
  const auto applied = figures.value("reported_applied", figures.at("applied").get<std::uint64_t>());
  return {node, figures.at("last").get<std::uint64_t>(), applied, figures.value("durable", applied)};
}

bool has_reported_within(const nlohmann::json& member, duration span) {
  const auto& age = member.at("report_age_ms");
  return !member.at("last").is_null() && !age.is_null() && std::chrono::milliseconds{age.get<std::int64_t>()} <= span;
}

/// Returns the data groups that own shards, and that `node` is a member of.
std::vector<std::uint64_t> data_groups_of(const nlohmann::json& status, std::uint64_t node) {
  std::vector<std::uint64_t> ids;
  if (!status.contains("shards"))
    return ids;
  for (const auto& group : status.at("shards").at("groups"))
    if (const auto members = group.at("members").get<std::set<std::uint64_t>>();
        group.at("shards") != 0 && members.contains(node))
      ids.push_back(group.at("id").get<std::uint64_t>());
  return ids;
}

/// Returns what the groups of a `group_host` lack, up to the one with the id `newest`. Empty if they lack nothing.
std::string missing_of_groups(const nlohmann::json& hosted, std::uint64_t newest) {
  for (const auto& [field, words] : {std::pair{"stopped", "replicas that do not run there: "},
                                     {"without_leader", "groups that know no leader there: "},
                                     {"lagging", "groups that have not caught up there: "},
                                     {"degraded", "groups that wait for a host, a new disk or a new member: "}})
    if (const auto some = hosted.value(field, nlohmann::json::object()); // A host of 0.9 counts no lagging groups.
        some.value("count", 0) != 0 && some.at("oldest_id") <= newest)
      return words + some.at("count").dump();
  return {};
}

/// All replicas of all groups, by one status.
struct replica_survey {
  /// Returns what is missing of the member's report; empty if nothing is.
  std::string add(const nlohmann::json& status, const nlohmann::json& member, duration waited) {
    const auto node = member.at("id").get<std::uint64_t>();
    const bool may_lack_http =
        status.contains("embedded") && member.at("reachable") == true && member.at("report_age_ms").is_null();
    if (status.at("id") != node && !has_reported_within(member, waited))
      return "node " + std::to_string(node) + " has sent no new report to node " + status.at("id").dump()
          + (may_lack_http ? "; check that it sets config.http" : "");
    groups[0].push_back(replica_in(node, member));
    const auto& open = member.at("groups");
    for (const auto group : data_groups_of(status, node)) {
      const auto found =
          std::find_if(open.begin(), open.end(), [&](const auto& each) { return each.at("id") == group; });
      if (found == open.end())
        return "node " + std::to_string(node) + " has not opened its replica of group " + std::to_string(group);
      groups[group].push_back(replica_in(node, *found));
    }
    return {};
  }

  std::map<std::uint64_t, std::vector<reported_replica>> groups;
};

} // namespace

std::string applied_watch::step(const node_status& status, duration waited) try {
  const auto json = nlohmann::json::parse(status.json);
  replica_survey survey;
  for (const auto& member : json.at("cluster"))
    if (auto missing = survey.add(json, member, waited); !missing.empty())
      return missing;
  std::string missing;
  for (const auto& [group, replicas] : survey.groups) {
    const auto highest = std::ranges::max(replicas, {}, &reported_replica::last).last;
    auto& goal = goals_.try_emplace(group, highest).first->second;
    goal = std::min(goal, highest);
    if (const auto slowest = std::ranges::min(replicas, {}, &reported_replica::durable); slowest.durable < goal)
      missing = "node " + std::to_string(slowest.node) + " has stored " + std::to_string(slowest.durable) + " of "
          + std::to_string(goal) + " entries";
    if (const auto slowest = std::ranges::min(replicas, {}, &reported_replica::applied); slowest.applied < goal)
      missing = "node " + std::to_string(slowest.node) + " has applied " + std::to_string(slowest.applied) + " of "
          + std::to_string(goal) + " entries" + (group == 0 ? "" : " of group " + std::to_string(group));
  }
  if (const auto down = json.contains("shards") ? json.at("shards").value("down", 0) : 0; missing.empty() && down > 0)
    return std::to_string(down) + " shards are down";
  if (!missing.empty() || !json.contains("hosted_groups"))
    return missing;
  const auto& hosted = json.at("hosted_groups");
  newest_group_ = newest_group_.value_or(hosted.at("newest_id").get<std::uint64_t>());
  return missing_of_groups(hosted, *newest_group_);
} catch (const nlohmann::json::exception&) {
  return "this program cannot read the node's list of members";
}

} // namespace troupe
