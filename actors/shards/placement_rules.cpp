#include "actors/shards/placement_rules.hpp"

#include "messages/text.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

std::string_view trouble_and_remedy(replica_health health) {
  switch (health) {
  case replica_health::not_connected: return "is not connected; start it, or see troupe recover --help";
  case replica_health::damaged: return "has a damaged log; start the group's nodes, or see troupe recover --help";
  case replica_health::disk_full: return "has a full disk; free some space there";
  default: return "has not caught up; try again in a few seconds, and see troupe status";
  }
}

} // namespace

bool is_in_roster(const membership& roster, const group_member& member) {
  const auto* found = roster.find(member.id);
  return found != nullptr && found->since == member.since;
}

std::variant<change_command, std::string> resolve(const shard_change& change, const membership& roster,
                                                  std::uint32_t replicas) {
  change_command command{change.what, change.groups, {}, change.shard, replicas};
  for (const auto id : change.nodes) {
    const auto* member = roster.find(id);
    if (member == nullptr || member->is_invited())
      return "node " + text(id) + (member == nullptr ? " is not a member" : " has not joined yet");
    command.nodes.push_back({id, member->since});
  }
  if (change.what == shard_change::kind::rebalance && change.nodes.empty())
    for (const auto& [id, member] : roster.members)
      if (!member.is_invited())
        command.nodes.push_back({id, member.since});
  return command;
}

std::string why_unsafe(const member_change& change, const shard_map& map, const membership& roster,
                       const std::function<replica_health(group_id, peer_id)>& health_of) {
  const auto* leaving = roster.find(change.id);
  if (leaving == nullptr || (change.what != member_change::kind::remove && change.what != member_change::kind::replace))
    return {};
  const group_member disk{change.id, leaving->since};
  const bool removes = change.what == member_change::kind::remove;
  // Behind a replacement, the groups still name the node's old disk.
  const auto is_affected = [&](const group_member& each) { return removes ? each.id == disk.id : each == disk; };
  for (const auto& [id, group] : map.groups) {
    if (std::ranges::none_of(group.members, is_affected)
        || (!map.configuration.joined.contains(id) && !map.is_in_use(id)))
      continue;
    if (removes)
      return "node " + text(change.id) + " holds shards in group " + text(id)
          + "; rebalance without it first, as troupe member remove does";
    auto left = group.members.size() - 1;
    std::string cause = "; a group needs three members to replace one";
    for (const auto& each : group.members) {
      if (each == disk || (is_in_roster(roster, each) && health_of(id, each.id) == replica_health::sound))
        continue;
      --left;
      cause = ", since node " + text(each.id) + ' ';
      if (is_in_roster(roster, each))
        cause += trouble_and_remedy(health_of(id, each.id));
      else
        cause += "has lost its disk; start its new one, and wait until troupe shard status shows no move";
    }
    if (2 * left <= group.members.size())
      return "group " + text(id) + " would lack a majority without node " + text(change.id) + cause;
  }
  return {};
}

std::optional<change_command> placer::step(const shard_map& map, const membership& roster, instant now) {
  auto change = options_.places_groups ? found_or_mend(map, roster) : std::nullopt;
  std::map<group_id, instant> empty;
  for (const auto& [id, group] : map.groups)
    if (group.is_replaced && !map.is_in_use(id)) {
      empty[id] = empty_since_.contains(id) ? empty_since_.at(id) : now;
      if (!change && now - empty[id] >= options_.deletes_after)
        change = change_command{shard_change::kind::remove, {id}};
    }
  empty_since_ = std::move(empty);
  if (change)
    change->based_on = map.configuration.number;
  return change;
}

// A new disk takes its predecessor's place in the ring once it has joined.
std::optional<change_command> placer::found_or_mend(const shard_map& map, const membership& roster) const {
  std::set<peer_id> ring;
  bool has_new_disk = false;
  for (const auto id : map.configuration.joined)
    for (const auto& member : map.groups.at(id).members)
      if (const auto* now = roster.find(member.id); now != nullptr) {
        ring.insert(member.id);
        has_new_disk = has_new_disk || now->since > member.since;
      }
  if (map.configuration.number != 0 && !has_new_disk)
    return std::nullopt;
  auto change = resolve({.nodes = {ring.begin(), ring.end()}}, roster, options_.replicas);
  auto* command = std::get_if<change_command>(&change);
  return command != nullptr ? std::optional{std::move(*command)} : std::nullopt;
}

} // namespace troupe::sharding
