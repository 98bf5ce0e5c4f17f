#include "app/health/placement_status.hpp"

#include "actors/shards/map/planner.hpp"
#include "messages/text.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace troupe::resp {

namespace {

std::map<std::string, std::set<peer_id>> nodes_by_zone(const sharding::shard_view& view) {
  std::map<std::string, std::set<peer_id>> zones;
  for (const auto& [node, zone] : view.zones)
    zones[zone].insert(node);
  return zones;
}

/// Returns the shards whose owners lack a majority without these nodes.
std::set<shard_id> shards_stopped_without(const shard_map& map, const std::set<peer_id>& nodes) {
  std::set<group_id> stopped;
  for (const auto& [id, group] : map.groups) {
    const auto lost = std::ranges::count_if(group.members, [&](const auto& each) { return nodes.contains(each.id); });
    if (2 * lost >= std::ssize(group.members))
      stopped.insert(id);
  }
  std::set<shard_id> shards;
  for (shard_id shard = 0; shard < map.owners.size(); ++shard)
    if (stopped.contains(map.owners[shard]))
      shards.insert(shard);
  return shards;
}

bool has_half_of_voters(const peer_state& root, const std::set<peer_id>& nodes) {
  std::size_t voters = 0;
  std::size_t among = 0;
  for (const auto& each : root.members)
    if (each.role == member_role::voter) {
      ++voters;
      among += nodes.count(each.id);
    }
  return among > 0 && 2 * among >= voters;
}

cluster_problem zone_risk(const sharding::shard_view& view, const std::string& text) {
  sharding::cluster_facts facts{.nodes = {}, .zones = view.zones};
  for (const auto id : view.connected)
    facts.nodes[id] = {{id}};
  for (const auto& [id, zone] : view.zones)
    facts.nodes[id] = {{id}};
  if (2 * sharding::zone_limit(facts, view.map->replicas) >= view.map->replicas)
    return {"zone_risk", nobody, text,
            "there are too few zones for " + troupe::text(view.map->replicas)
                + " replicas; add nodes in another zone, and",
            remedy::rebalance};
  if (view.map->notes.zones.empty())
    return {"zone_risk", nobody, text, "zones count from feature level 3 on;", remedy::upgrade_and_rebalance};
  if (view.map->shards_to_move() > 0)
    return {"zone_risk", nobody, text, "wait until the shards have moved"};
  return {"zone_risk", nobody, text, "", remedy::rebalance};
}

} // namespace

nlohmann::ordered_json zones_json(const sharding::shard_view& view) {
  std::set<peer_id> disconnected;
  for (const auto& [id, group] : view.map->groups)
    for (const auto& each : group.members)
      if (!view.connected.contains(each.id))
        disconnected.insert(each.id);
  auto all = nlohmann::ordered_json::array();
  for (const auto& [name, nodes] : nodes_by_zone(view)) {
    auto lost = disconnected;
    lost.insert(nodes.begin(), nodes.end());
    const auto stopped = shards_stopped_without(*view.map, lost);
    nlohmann::ordered_json zone{{"name", name},
                                {"nodes", nlohmann::ordered_json::array()},
                                {"loss_stops", stopped.size()},
                                {"ranges", as_ranges(stopped)}};
    for (const auto id : nodes)
      zone["nodes"].push_back(id.value());
    all.push_back(std::move(zone));
  }
  return all;
}

std::vector<cluster_problem> placement_problems(const sharding::shard_view& view, const peer_state& root) {
  std::vector<cluster_problem> problems;
  if (!view.repair_obstacle.why.empty())
    problems.push_back({"repair_blocked", nobody, "shards lack a copy, and get none: " + view.repair_obstacle.why,
                        view.repair_obstacle.remedy});
  for (const auto& [name, nodes] : nodes_by_zone(view)) {
    const auto stopped = shards_stopped_without(*view.map, nodes);
    if (const auto count = stopped.size(); count > 0)
      problems.push_back(zone_risk(
          view, "the loss of zone " + name + " would stop " + troupe::text(count) + " shards: " + as_ranges(stopped)));
    else if (has_half_of_voters(root, nodes))
      problems.push_back(
          {"zone_risk", nobody,
           "the loss of zone " + name + " would stop group 0, which messages, users, new scripts and repairs need",
           "add or promote voters in other zones, until this one has fewer than half"});
  }
  for (const auto id : view.connected)
    if (!view.zones.empty() && !view.zones.contains(id))
      problems.push_back({"no_zone", id, "node " + troupe::text(id) + " has no zone, so it counts as a zone of its own",
                          "", remedy::set_zone});
  return problems;
}

void add_repair_state(cluster_problem& unreachable, const sharding::shard_view& view, audience reader) {
  const auto& map = *view.map;
  const auto id = unreachable.node;
  if (view.connected.contains(id))
    return;
  const auto held = std::ranges::count_if(map.owners, [&](group_id owner) {
    return owner != no_group && std::ranges::count(map.groups.at(owner).members, id, &group_member::id) > 0;
  });
  const bool has_begun = map.notes.absent.contains(id);
  if (has_begun && held == 0) {
    unreachable.text += "; the repair is done, and other nodes hold its shards";
    unreachable.advice = "start it, and it gets shards again; if it is lost for good,";
    unreachable.action = remedy::remove_member;
    unreachable.subject = id.value();
  } else if (has_begun) {
    unreachable.text += "; a repair has begun, and " + troupe::text(held) + " of its shards still lack a copy";
  } else if (held > 0 && view.repair_after && view.repair_obstacle.why.empty()
             && view.connected.size() >= map.replicas) {
    unreachable.text += "; a repair of its " + troupe::text(held) + " shards is due after "
        + rounded_time(*view.repair_after) + " of silence "
        + (reader == audience::server ? "(--repair-after)" : "(shard_options::repair_after)");
  }
}

std::string dry_run_json(const shard_result& result) {
  const auto& map = result.map;
  const auto& wanted = map.configuration.wanted;
  const auto bytes_where = [&](const auto& holds) {
    std::uint64_t sum = 0;
    for (shard_id shard = 0; shard < result.bytes.size(); ++shard)
      sum += holds(shard) ? result.bytes[shard] : 0;
    return sum;
  };
  nlohmann::ordered_json json{{"to_move", map.shards_to_move()},
                              {"bytes_to_move", bytes_where([&](shard_id i) { return map.owners[i] != wanted[i]; })},
                              {"groups", nlohmann::ordered_json::array()}};
  for (const auto& each : map.groups) {
    const auto id = each.first;
    if (!map.configuration.joined.contains(id) && !map.is_in_use(id))
      continue;
    nlohmann::ordered_json group{{"id", id.value()},
                                 {"members", nlohmann::ordered_json::array()},
                                 {"shards", std::ranges::count(map.owners, id)},
                                 {"bytes", bytes_where([&](shard_id i) { return map.owners[i] == id; })},
                                 {"wanted", std::ranges::count(wanted, id)},
                                 {"wanted_bytes", bytes_where([&](shard_id i) { return wanted[i] == id; })}};
    for (const auto& member : each.second.members)
      group["members"].push_back(member.id.value());
    json["groups"].push_back(std::move(group));
  }
  return json.dump();
}

} // namespace troupe::resp
