#include "messages/shard_map.hpp"

#include "messages/host_name.hpp"
#include <algorithm>
#include <charconv>

namespace troupe {

namespace {

constexpr std::string_view before_shard_count = " with ";
constexpr std::string_view after_shard_count = " shards";

/// The flags of a group. A repair's record follows the members, and exists only from level 3 on.
constexpr unsigned replaced_group_flag = 1;
constexpr unsigned repaired_group_flag = 2;

void put_id_list(std::string& out, const auto& ids) {
  put_numbers(out, ids.size());
  for (const auto id : ids)
    put_numbers(out, id);
}

std::vector<group_id> take_groups(number_reader& in) {
  std::vector<group_id> groups(in.count());
  for (auto& group : groups)
    in.take(group);
  return groups;
}

} // namespace

std::size_t shard_map::shards_to_move() const {
  std::size_t count = 0;
  for (shard_id shard = 0; shard < owners.size(); ++shard)
    if (const auto wanted = configuration.wanted[shard];
        moves.contains(shard) || is_given_up(owners[shard]) || (wanted != no_group && wanted != owners[shard]))
      ++count;
  return count;
}

bool shard_map::is_given_up(group_id group) const {
  const auto found = groups.find(group);
  return found != groups.end() && found->second.repair;
}

bool shard_map::is_in_use(group_id group) const {
  return std::ranges::find(owners, group) != owners.end()
      || (is_given_up(group) && !groups.at(group).repair->may_hold.empty())
      || std::ranges::any_of(moves, [&](const auto& each) { return each.second.to == group; });
}

void put_members(std::string& out, const std::vector<group_member>& members) {
  put_numbers(out, members.size());
  for (const auto& each : members)
    put_numbers(out, each.id, each.since);
}

std::vector<group_member> take_members(number_reader& in) {
  std::vector<group_member> members(in.count());
  for (auto& each : members)
    in.take(each.id, each.since);
  return members;
}

void put_repair(std::string& out, const group_repair& repair) {
  put_numbers(out, repair.survivor);
  put_members(out, repair.lost);
  put_id_list(out, repair.may_hold);
  put_id_list(out, repair.emptied);
}

group_repair take_repair(number_reader& in) {
  group_repair repair{in.next<peer_id>(), take_members(in)};
  for (auto* shards : {&repair.may_hold, &repair.emptied})
    for (auto left = in.count(); left > 0; --left)
      shards->insert(in.next<shard_id>());
  return repair;
}

std::string as_ranges(const std::set<shard_id>& shards) {
  std::string ranges;
  for (const auto shard : shards)
    if (shard == 0 || !shards.contains(shard - 1))
      ranges += (ranges.empty() ? "" : ",") + std::to_string(shard);
    else if (!shards.contains(shard + 1))
      ranges += '-' + std::to_string(shard);
  return ranges;
}

std::string ranges_owned_by(const shard_map& map, group_id group) {
  std::set<shard_id> owned;
  for (shard_id shard = 0; shard < map.owners.size(); ++shard)
    if (map.owners[shard] == group)
      owned.insert(shard);
  return as_ranges(owned);
}

void put_configuration(std::string& out, const shard_configuration& configuration) {
  put_numbers(out, configuration.number);
  put_id_list(out, configuration.joined);
  put_id_list(out, configuration.wanted);
}

shard_configuration take_configuration(number_reader& in) {
  const auto number = in.next();
  const auto joined = take_groups(in);
  return {number, {joined.begin(), joined.end()}, take_groups(in)};
}

void put_notes(std::string& out, const placement_notes& notes) {
  if (notes == placement_notes{})
    return;
  put_numbers(out, notes.zones.size());
  for (const auto& [node, zone] : notes.zones) {
    put_numbers(out, node);
    put_bytes(out, zone);
  }
  put_id_list(out, notes.pinned);
  put_id_list(out, notes.absent);
}

placement_notes take_notes(number_reader& in) {
  placement_notes notes;
  if (in.rest().empty())
    return notes;
  for (auto left = in.count(); left > 0; --left) {
    const auto node = in.next<peer_id>();
    notes.zones[node] = in.bytes();
  }
  for (auto left = in.count(); left > 0; --left)
    notes.pinned.insert(in.next<shard_id>());
  for (auto left = in.count(); left > 0; --left)
    notes.absent.insert(in.next<peer_id>());
  return notes;
}

void put_map(std::string& out, const shard_map& map) {
  put_configuration(out, map.configuration);
  put_numbers(out, map.last_group, map.last_move, map.replicas, map.groups.size());
  for (const auto& [id, group] : map.groups) {
    put_numbers(out, id, (group.is_replaced ? replaced_group_flag : 0) | (group.repair ? repaired_group_flag : 0));
    put_members(out, group.members);
    if (group.repair)
      put_repair(out, *group.repair);
  }
  put_id_list(out, map.owners);
  put_numbers(out, map.moves.size());
  for (const auto& [shard, move] : map.moves)
    put_numbers(out, shard, move.number, move.from, move.to);
}

std::optional<shard_map> take_map(number_reader& in) {
  shard_map map;
  map.configuration = take_configuration(in);
  in.take(map.last_group, map.last_move, map.replicas);
  for (auto left = in.count(); left > 0; --left) {
    auto& group = map.groups[in.next<group_id>()];
    const auto flags = in.next<unsigned>();
    group.is_replaced = (flags & replaced_group_flag) != 0;
    group.members = take_members(in);
    if ((flags & repaired_group_flag) != 0)
      group.repair = take_repair(in);
  }
  map.owners = take_groups(in);
  for (auto left = in.count(); left > 0; --left) {
    auto& move = map.moves[in.next<shard_id>()];
    in.take(move.number, move.from, move.to);
  }
  const auto shards = map.owners.size();
  if (!in.sound() || map.configuration.wanted.size() != shards
      || (!map.moves.empty() && map.moves.rbegin()->first >= shards))
    return std::nullopt;
  return map;
}

std::string name_with_shards(std::string_view cluster, std::uint32_t shards) {
  std::string name{cluster};
  if (shards != 0)
    name.append(before_shard_count).append(std::to_string(shards)).append(after_shard_count);
  return name;
}

std::uint32_t shards_in_name(std::string_view cluster) {
  const auto at = cluster.rfind(before_shard_count);
  if (at == std::string_view::npos)
    return 0;
  const auto digits = cluster.substr(at + before_shard_count.size());
  std::uint32_t shards = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), shards);
  return name_with_shards(cluster.substr(0, at), shards) == cluster ? shards : 0;
}

std::string name_without_shards(std::string_view cluster) {
  if (has_groups_in_name(cluster))
    cluster.remove_suffix(groups_suffix.size());
  return std::string{shards_in_name(cluster) == 0 ? cluster : cluster.substr(0, cluster.rfind(before_shard_count))};
}

} // namespace troupe
