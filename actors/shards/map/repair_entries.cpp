#include "actors/shards/map/repair_entries.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

// A move from a healthy group stays open: only that group knows whether it has released the shard.
// A move from a given-up group gets a new number, so that its target refuses the steps of earlier drivers.
void settle_open_moves(shard_map& map, const std::map<group_id, group_repair>& given_up) {
  for (const auto& [shard, move] : std::map{map.moves}) {
    if (map.is_given_up(move.to) && move.from == no_group) {
      map.owners[shard] = move.to;
      map.moves.erase(shard);
    } else if (map.is_given_up(move.to) && map.is_given_up(move.from)) {
      map.groups.at(move.to).repair->may_hold.insert(shard);
      map.moves.erase(shard);
    } else if (given_up.contains(move.from)) {
      map.moves.at(shard).number = ++map.last_move;
    }
  }
}

void renew_group(shard_map& map, group_id old) {
  if (map.configuration.joined.erase(old) == 0)
    return;
  map.last_group = map.last_group.next();
  map.groups[map.last_group] = {map.groups.at(old).members};
  map.groups.at(old).is_replaced = true;
  map.configuration.joined.insert(map.last_group);
  std::ranges::replace(map.configuration.wanted, old, map.last_group);
}

} // namespace

void put_give_up(std::string& out, const give_up_command& command) {
  put_numbers(out, command.based_on, command.groups.size());
  for (const auto& [id, repair] : command.groups) {
    put_numbers(out, id, command.renewed.contains(id));
    put_repair(out, repair);
  }
}

void put_salvage_end(std::string& out, shard_id shard, std::uint64_t move, salvage_end how) {
  put_numbers(out, shard, move, how);
}

std::string apply_give_up(number_reader& in, shard_map& map) {
  give_up_command command{in.next(), {}};
  for (auto left = in.count(); left > 0; --left) {
    const auto id = in.next<group_id>();
    if (in.next<bool>())
      command.renewed.insert(id);
    command.groups[id] = take_repair(in);
  }
  if (!in.complete())
    return "the change is malformed";
  const auto is_known = [&](const auto& each) { return map.groups.contains(each.first); };
  if (command.based_on != map.configuration.number || !std::ranges::all_of(command.groups, is_known))
    return "another repair or change of the shard map came first; give the command again";
  for (const auto& [id, asked] : command.groups) {
    auto& group = map.groups.at(id);
    auto& repair = group.repair ? *group.repair : group.repair.emplace();
    repair.survivor = asked.survivor;
    repair.lost.insert(repair.lost.end(), asked.lost.begin(), asked.lost.end());
  }
  for (const auto id : command.renewed)
    renew_group(map, id);
  settle_open_moves(map, command.groups);
  return {};
}

void apply_salvage_end(number_reader& in, shard_map& map) {
  const auto shard = in.next<shard_id>();
  const auto number = in.next();
  const auto how = in.next<salvage_end>();
  const auto open = map.moves.find(shard);
  if (!in.complete() || open == map.moves.end() || open->second.number != number || !map.is_given_up(open->second.from))
    return;
  auto& move = open->second;
  if (how == salvage_end::served) {
    for (auto& [id, group] : map.groups)
      if (group.repair)
        group.repair->may_hold.erase(shard);
    map.owners[shard] = move.to;
    map.moves.erase(open);
    return;
  }
  if (const auto next = next_source_of(map, shard); how == salvage_end::searched && next != no_group) {
    map.groups.at(next).repair->may_hold.erase(shard);
    map.owners[shard] = move.from = next;
  } else if (how == salvage_end::not_found) {
    map.groups.at(move.from).repair->emptied.insert(shard);
  }
  move.number = ++map.last_move;
}

bool is_declared_lost(const shard_map& map, const group_member& member) {
  return std::ranges::any_of(map.groups, [&](const auto& each) {
    return each.second.repair && std::ranges::count(each.second.repair->lost, member) > 0;
  });
}

group_id next_source_of(const shard_map& map, shard_id shard) {
  for (const auto& [id, group] : map.groups)
    if (group.repair && group.repair->may_hold.contains(shard))
      return id;
  return no_group;
}

} // namespace troupe::sharding
