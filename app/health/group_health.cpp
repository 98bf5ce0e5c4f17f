#include "app/health/group_health.hpp"

#include "actors/members/change.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

using sharding::replica_health;

/// Returns the group's members for which `is_chosen(peer_id)` holds.
std::vector<peer_id> members_where(const sharding::shard_view& view, group_id group, const auto& is_chosen) {
  std::vector<peer_id> ids;
  if (const auto found = view.map->groups.find(group); found != view.map->groups.end())
    for (const auto& each : found->second.members)
      if (is_chosen(each.id))
        ids.push_back(each.id);
  return ids;
}

std::vector<peer_id> members_that_are(replica_health health, const sharding::shard_view& view, group_id group) {
  return members_where(view, group, [&](peer_id id) { return view.health.at({group, id}) == health; });
}

/// Returns "node 2 is", or "nodes 2 and 3 are".
std::string nodes_are(const std::vector<peer_id>& ids) {
  return node_names(ids) + (ids.size() == 1 ? " is" : " are");
}

/// The members that a group without a leader lacks.
struct absent_voters {
  absent_voters(const sharding::shard_view& view, group_id group) {
    all = members_where(view, group, [](peer_id) { return true; });
    std::vector<peer_id> able;
    for (const auto id : all) {
      const auto health = view.health.at({group, id});
      const bool is_unable = health == replica_health::damaged || health == replica_health::not_open;
      (health == replica_health::not_connected ? unreachable : is_unable ? unable : able).push_back(id);
    }
    const auto reaches_quorum = [&](peer_id candidate) {
      const auto is_linked = [&](peer_id id) {
        return !view.cut_links.contains({id, candidate}) && !view.cut_links.contains({candidate, id});
      };
      return static_cast<std::size_t>(std::ranges::count_if(able, is_linked)) >= quorum();
    };
    if (able.size() >= quorum() && std::ranges::none_of(able, reaches_quorum))
      split = able;
  }

  [[nodiscard]] std::size_t quorum() const { return all.size() / 2 + 1; }
  [[nodiscard]] bool lacks_quorum() const {
    return !split.empty() || (!all.empty() && all.size() - unreachable.size() - unable.size() < quorum());
  }
  [[nodiscard]] std::string cause() const {
    if (!lacks_quorum())
      return "an election is under way";
    std::string text;
    const auto add = [&text](const std::string& clause) { text += (text.empty() ? "" : ", and ") + clause; };
    if (!unreachable.empty())
      add(nodes_are(unreachable) + " unreachable");
    if (!unable.empty())
      add(node_names(unable) + " cannot vote there");
    if (!split.empty())
      add(node_names(split) + " cannot reach each other");
    return text;
  }

  std::vector<peer_id> all;
  std::vector<peer_id> unreachable;
  std::vector<peer_id> unable;
  std::vector<peer_id> split; ///< The others, if they are enough but none has links to a majority.
};

// Nobody can tell stopped nodes from those behind a partition. A node that reaches few others is most likely the one
// that is cut off, so it claims nothing about the group itself.
cluster_problem leaderless_problem(const sharding::shard_view& view, const peer_state& root, group_id group) {
  const absent_voters absent{view, group};
  const auto name = "group " + troupe::text(group);
  const auto owned = std::ranges::count(view.map->owners, group);
  const auto shards = "its " + troupe::text(owned) + " shards";
  std::string members;
  for (const auto id : absent.all)
    members += (members.empty() ? "" : ", ") + troupe::text(id);
  if (owned == 0 && std::ranges::count(view.map->owners, no_group) > 0)
    return {"group_down", nobody, name + " is being founded, and has no leader yet",
            "keep the nodes " + members + " running"};
  if (is_starting(view, group))
    return {"group_starting", nobody, name + " is starting, and gets its shards once it has a leader",
            "wait; if that lasts, check the logs of the nodes " + members + ", and the room on their disks"};
  const auto needs = "it needs " + troupe::text(absent.quorum()) + " of the nodes " + members + ", and ";
  if (absent.unreachable.size() >= absent.quorum() && 2 * view.connected.size() <= root.members.size())
    return {"group_down", nobody,
            name + " has no leader that " + node_name(root.id) + " can reach, so " + shards + " are unavailable there",
            needs + absent.cause() + "; if they run, repair the network, and ask " + terms().status
                + " at one of them"};
  const auto text = name + " has no leader, so " + (owned > 0 ? shards + " do not serve" : "no shard can move to it");
  if (!absent.lacks_quorum())
    return {"group_down", nobody, text,
            "enough of the nodes " + members + " run; ask again in a few seconds, then check the links between them"};
  if (!absent.split.empty())
    return {"group_down", nobody, text, needs + absent.cause() + "; repair the network between them"};
  if (absent.all.size() - members_that_are(replica_health::damaged, view, group).size() < absent.quorum())
    return {"group_down",         nobody,       text, needs + absent.cause() + "; too many logs are damaged, so",
            remedy::repair_group, group.value()};
  if (absent.unreachable.empty())
    return {"group_down", nobody, text, needs + absent.cause() + "; keep them running, and check their logs"};
  return {"group_down",
          nobody,
          text,
          needs + absent.cause() + "; start what has stopped, or repair the network; if disks are lost for good,",
          remedy::repair_group,
          group.value()};
}

cluster_problem repair_problem(const sharding::shard_view& view, group_id group) {
  const auto survivor = view.map->groups.at(group).repair->survivor;
  const auto text = "group " + troupe::text(group) + " is being repaired, and "
      + troupe::text(std::ranges::count(view.map->owners, group)) + " of its shards do not serve yet";
  if (survivor == nobody || view.connected.contains(survivor))
    return {"group_down", nobody, text, "wait, and", remedy::follow_repair, group.value()};
  return {"group_down",
          nobody,
          text,
          "start " + node_name(survivor)
              + ", which has their copies; if it is lost too, wait a minute and begin again:",
          remedy::repair_group,
          group.value()};
}

} // namespace

peer_id live_leader_of(const sharding::shard_view& view, group_id group) {
  if (const auto remote = view.remote_leaders.find(group); remote != view.remote_leaders.end())
    return remote->second.leader;
  const auto leader = view.leader_of(group);
  return view.connected.contains(leader) ? leader : nobody;
}

bool is_starting(const sharding::shard_view& view, group_id group) {
  if (view.leaders.contains(group) || live_leader_of(view, group) != nobody
      || std::ranges::count(view.map->owners, group) > 0)
    return false;
  const absent_voters absent{view, group};
  return absent.unreachable.empty() && absent.split.empty()
      && members_that_are(replica_health::damaged, view, group).empty();
}

// The leaders' reports may be newer than the map, which stands still while group 0 has no majority.
group_id awaited_group(const sharding::shard_view& view, shard_id shard) {
  if (shard < view.groups.size() && !view.unserved.contains(shard))
    return view.groups[shard];
  const auto owner = view.map->owners.at(shard);
  const auto move = view.map->moves.find(shard);
  const bool has_left = move != view.map->moves.end() && view.connected.contains(live_leader_of(view, owner));
  return has_left ? move->second.to : owner;
}

std::size_t down_shards(const sharding::shard_view& view) {
  return static_cast<std::size_t>(std::ranges::count_if(
      view.unserved, [&](shard_id shard) { return live_leader_of(view, awaited_group(view, shard)) == nobody; }));
}

std::optional<cluster_problem> leader_problem(const sharding::shard_view& view, const peer_state& root,
                                              group_id group) {
  const auto leader = live_leader_of(view, group);
  if (view.map->is_given_up(group))
    return repair_problem(view, group);
  if (leader == nobody)
    return leaderless_problem(view, root, group);
  if (view.connected.contains(leader))
    return std::nullopt;
  return cluster_problem{"group_cut_off", root.id,
                         "group " + troupe::text(group) + " serves, but " + node_name(root.id)
                             + " is cut off from its leader, " + node_name(leader),
                         "repair the network between them; if commands fail meanwhile, send clients to another node"};
}

std::string obstacle_of_shard(const sharding::shard_view* view, shard_id shard) {
  const auto name = "shard " + troupe::text(shard);
  const auto group = view != nullptr ? awaited_group(*view, shard) : no_group;
  if (group == no_group && view != nullptr && view->map->moves.contains(shard)) {
    const auto first = view->map->moves.at(shard).to;
    const bool is_stuck = live_leader_of(*view, first) == nobody && !is_starting(*view, first);
    return name + " does not serve yet (group " + troupe::text(first) + " is being founded"
        + (is_stuck ? ": " + absent_voters{*view, first}.cause() : "") + ")";
  }
  if (group == no_group)
    return name + " has no group yet at this node";
  const auto leader = live_leader_of(*view, group);
  const auto move = view->map->moves.find(shard);
  const bool is_paused = move != view->map->moves.end() && move->second.to == group && view->unserved.contains(shard);
  if (view->map->is_given_up(group))
    return "the group of " + name + " has no leader (group " + troupe::text(group) + " is being repaired)";
  if (leader == nobody)
    return (is_paused ? name + " is moving to a group that" : "the group of " + name) + " has no leader (group "
        + troupe::text(group) + ": " + absent_voters{*view, group}.cause() + ")";
  if (!view->connected.contains(leader))
    return "the group of " + name + " is led by " + node_name(leader) + ", which this node cannot reach";
  return is_paused ? name + " is moving to group " + troupe::text(group) : "";
}

std::string why_shard_is_silent(const sharding::shard_view* view, shard_id shard) {
  if (auto obstacle = obstacle_of_shard(view, shard); !obstacle.empty())
    return obstacle;
  return "the group of shard " + troupe::text(shard) + " did not answer in time (its leader is "
      + node_name(live_leader_of(*view, awaited_group(*view, shard))) + ")";
}

std::string why_shard_is_busy(const sharding::shard_view* view, shard_id shard, bool is_write) {
  const std::string many = is_write ? "too many writes wait" : "too many reads wait";
  if (const auto obstacle = obstacle_of_shard(view, shard); !obstacle.empty())
    return many + ", since " + obstacle;
  const auto group = awaited_group(*view, shard);
  const auto leader = live_leader_of(*view, group);
  return many + " for group " + troupe::text(group) + ", which " + node_name(leader) + " leads";
}

std::optional<state_size> size_of_group(const sharding::shard_view& view, group_id group) {
  state_size sum;
  for (shard_id shard = 0; shard < view.map->owners.size(); ++shard) {
    if (view.map->owners[shard] != group)
      continue;
    const auto size = view.sizes.find(shard);
    if (size == view.sizes.end())
      return std::nullopt;
    sum.bytes += size->second.bytes;
    sum.keys += size->second.keys;
  }
  return sum;
}

const sharding::replica_figures* figures_at(const sharding::shard_view& view, group_id group, peer_id node) {
  const auto found = view.figures.find({group, node});
  return found != view.figures.end() ? &found->second : nullptr;
}

} // namespace troupe::resp
