#include "actors/shards/recovery/repair_rules.hpp"

#include "actors/peer/quorum.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

/// A group's members that are still in the cluster.
struct group_census {
  std::vector<group_member> silent;
  std::vector<group_member> connected;
  std::size_t voters = 0; ///< The connected ones whose logs are not damaged.
};

group_census take_census(group_id id, const repair_facts& facts) {
  group_census census;
  for (const auto& each : facts.map.groups.at(id).members) {
    if (is_gone(facts.roster, each))
      continue;
    const auto* report = facts.report_of(each.id);
    (report != nullptr ? census.connected : census.silent).push_back(each);
    if (report != nullptr && (!report->replicas.contains(id) || report->replicas.at(id) != replica_health::damaged))
      ++census.voters;
  }
  return census;
}

peer_id connected_leader(group_id id, const group_census& census, const repair_facts& facts) {
  for (const auto& each : census.connected)
    if (facts.report_of(each.id)->leads.contains(id))
      return each.id;
  return nobody;
}

bool has_or_gets_shards(group_id id, const shard_map& map) {
  return map.is_in_use(id) || map.configuration.joined.contains(id);
}

/// As "node 1", or "nodes 1, 2".
std::string named_nodes(const std::vector<group_member>& nodes) {
  std::string words = nodes.size() == 1 ? "node " : "nodes ";
  for (const auto& each : nodes)
    words += text(each.id) + (&each != &nodes.back() ? ", " : "");
  return words;
}

/// Returns the member with the most up-to-date log (paper §5.4.1); nothing if one has not reported its log.
std::optional<peer_id> choose_survivor(group_id id, const group_census& census, const repair_facts& facts) {
  std::pair<log_position, peer_id> best{{}, nobody};
  for (const auto& each : census.connected) {
    const auto& ends = facts.report_of(each.id)->log_ends;
    if (!ends.contains(id))
      return std::nullopt;
    best = std::max(best, std::pair{ends.at(id), each.id});
  }
  return best.second;
}

std::string why_not_lost(const std::vector<group_member>& lost, const repair_facts& facts) {
  std::size_t remaining = 0;
  for (const auto& [id, member] : facts.roster.members) {
    const auto* report = facts.report_of(id);
    if (report == nullptr || member.is_invited())
      continue;
    ++remaining;
    for (const auto& each : lost)
      if (report->senders.contains(each.id))
        return "node " + text(each.id) + " is not lost: node " + text(id) + " is connected to it" + phrases::try_again
            + " in a few seconds, or repair the network";
  }
  if (remaining < facts.map.replicas)
    return "each shard needs " + text(facts.map.replicas) + " nodes, and only " + text(remaining)
        + " are connected; add a node with " + terms().add_member + ", start it, and give the command again";
  return {};
}

std::string loss_in_words(const give_up_command& command, const std::vector<group_member>& lost, const shard_map& map) {
  std::string words;
  for (const auto& [id, repair] : command.groups) {
    const auto shards = text(std::ranges::count(map.owners, id)) + " shards (" + ranges_owned_by(map, id) + ')';
    words += (words.empty() ? "group " : " group ") + text(id) + " has lost its majority, and ";
    words += repair.survivor != nobody ? "its " + shards + " would go on from the copy of node " + text(repair.survivor)
            + ": acknowledged writes that had not reached that node would be lost."
                                       : "no copy is connected: all data in its " + shards + " would be lost.";
  }
  for (const auto& [shard, move] : map.moves)
    if ((command.groups.contains(move.to) || map.is_given_up(move.to)) && move.from != no_group)
      words += " Shard " + text(shard) + " was moving to group " + text(move.to) + ", and may lose all its data.";
  if (!lost.empty())
    words += " The repair removes " + named_nodes(lost) + " from the cluster for good.";
  return words + phrases::if_disks_return + " can come back, start their nodes instead. Otherwise "
      + terms().accept_loss;
}

} // namespace

bool is_gone(const membership& roster, const group_member& member) {
  const auto* now = roster.find(member.id);
  return !roster.members.empty() && roster.version >= member.since && (now == nullptr || now->since != member.since);
}

peer_id present_survivor(const data_group& group, const membership& roster) {
  const auto found = std::ranges::find(group.members, group.repair->survivor, &group_member::id);
  return found != group.members.end() && !is_gone(roster, *found) ? found->id : nobody;
}

bool is_repair_under_way(group_id group, const repair_facts& facts) {
  return facts.map.is_given_up(group)
      && !(facts.map.is_in_use(group)
           && facts.is_silent_for(present_survivor(facts.map.groups.at(group), facts.roster),
                                  least_silence_of_survivor));
}

std::expected<give_up_command, std::string> plan_repair(group_id group, bool accepts_loss, const repair_facts& facts) {
  const auto& map = facts.map;
  const auto name = "group " + text(group);
  const auto is_connected = [&](peer_id id) { return facts.report_of(id) != nullptr; };
  if (facts.roster.members.empty() || !is_quorum(facts.roster.ids(), is_connected))
    return std::unexpected{
        "a repair needs a majority of group 0, and this node is connected to none; start more nodes, or see troupe "
        "recover --help"};
  if (!map.groups.contains(group))
    return std::unexpected{"there is no " + name + "; " + terms().shard_status + " lists the groups"};
  const auto has_majority = [&](group_id id, const group_census& census) {
    return 2 * census.voters > map.groups.at(id).members.size();
  };
  const auto asked = take_census(group, facts);
  // A node that has lost its power counts as connected for a few seconds.
  if (has_majority(group, asked))
    return std::unexpected{name + " still has its majority, "
                           + (connected_leader(group, asked, facts) != nobody
                                  ? "so it needs no repair; see " + terms().status
                                  : std::string{"but no leader"} + phrases::try_again + ", and see " + terms().status)};
  if (!has_or_gets_shards(group, map))
    return std::unexpected{name + " holds no shards, so it needs no repair"};
  if (!has_feature(facts.level, feature::unsafe_recovery))
    return std::unexpected{"a repair needs feature level 3; " + terms().finish_upgrade
                           + ", or see troupe recover --help"};
  const auto& lost = asked.silent;
  if (auto why = why_not_lost(lost, facts); !why.empty())
    return std::unexpected{why};
  give_up_command command{map.configuration.number, {}};
  const auto is_lost = [&](const group_member& each) { return std::ranges::count(lost, each) > 0; };
  for (const auto& [id, each] : map.groups) {
    const auto census = take_census(id, facts);
    // A group with another silent member may get its majority, or a better survivor, back.
    const bool falls_with_them = each.repair
        ? std::ranges::count(lost, each.repair->survivor, &group_member::id) > 0
        : !has_majority(id, census) && !census.silent.empty() && std::ranges::all_of(census.silent, is_lost);
    if (id != group && !(falls_with_them && has_or_gets_shards(id, map)))
      continue;
    if (const auto leader = connected_leader(id, census, facts); leader != nobody)
      return std::unexpected{"node " + text(leader) + " still leads group " + text(id) + phrases::try_again
                             + ", and see " + terms().status};
    const auto survivor = choose_survivor(id, census, facts);
    if (!survivor)
      return std::unexpected{"a member of group " + text(id) + " has not opened its replica yet" + phrases::try_again
                             + ", and see " + terms().status};
    command.groups[id] = {*survivor,
                          TROUPE_MUTANT(recovery_without_fencing) ? std::vector<group_member>{} : census.silent};
    if (census.connected.size() == each.members.size())
      command.renewed.insert(id);
  }
  if (!accepts_loss)
    return std::unexpected{loss_in_words(command, lost, map)};
  for (const auto& each : lost)
    if (!facts.is_silent_for(each.id, least_silence))
      return std::unexpected{"node " + text(each.id) + " counts as lost only after "
                             + std::to_string(least_silence.count()) + " seconds of silence, since it may be restarting"
                             + phrases::try_again + " then"};
  return command;
}

} // namespace troupe::sharding
