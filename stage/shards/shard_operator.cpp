#include "stage/shards/shard_operator.hpp"

#include "actors/shards/map/controller.hpp"
#include "messages/features.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <array>

namespace troupe {

duration shard_operator::up_to(std::uint64_t milliseconds) {
  return std::chrono::milliseconds{1 + world_.chance().below(milliseconds)};
}

// -- changes ---------------------------------------------------------------------------------------------------------

void shard_operator::begin(bool strikes_after_steps) {
  is_moving_ = true;
  strikes_after_steps_ = strikes_after_steps;
  ask_now_and_then();
}

// A rebalance moves most shards. So where there are many, it comes seldom.
void shard_operator::ask_now_and_then() {
  world_.runtime().after(up_to(1500), [this] {
    if (!is_moving_)
      return;
    ask_now_and_then();
    auto& chance = world_.chance();
    const peer_id at{1 + chance.below(world_.nodes())};
    const auto& [number, joined, wanted] = world_.shards().map().configuration;
    if (!world_.is_alive(at) || joined.empty())
      return;
    if (chance.chance(25) && chance.below(wanted.size()) < 8)
      return ask(at, {.nodes = staying_nodes(85)});
    const auto to = *std::next(joined.begin(), static_cast<std::ptrdiff_t>(chance.below(joined.size())));
    const auto busy = world_.shards().ledger().last_shard();
    ask(at,
        {shard_change::kind::move,
         {to},
         {},
         chance.chance(70) ? busy : static_cast<shard_id>(chance.below(wanted.size()))});
  });
}

void shard_operator::drain(peer_id id, peer_id at) {
  const auto holds_it = [&](group_id group) { return world_.group(group).founders().find(id) != nullptr; };
  if (std::ranges::none_of(world_.shards().map().configuration.joined, holds_it))
    return;
  if (!has_feature(world_.knobs().wanted_level, feature::shard_plans)
      || world_.chance().chance(30)) // The level may be lower.
    return ask(at, {.nodes = staying_nodes(100)});
  std::vector<peer_id> leaving{id};
  for (const auto& [other, member] : world_.members().committed().members)
    if (other != id && !member.is_invited() && world_.members().is_leaving(other))
      leaving.push_back(other);
  ask(at, {.what = shard_change::kind::drain, .nodes = leaving});
}

std::vector<peer_id> shard_operator::staying_nodes(unsigned percent) {
  std::vector<peer_id> nodes;
  for (const auto& [id, member] : world_.members().committed().members)
    if (!member.is_invited() && !world_.members().is_leaving(id) && world_.chance().chance(percent))
      nodes.push_back(id);
  return nodes;
}

// A rebalance without nodes would take all, also those that are to leave.
void shard_operator::ask(peer_id at, const shard_change& change) {
  const bool moves_one = change.what == shard_change::kind::move;
  if (!moves_one && change.nodes.empty())
    return;
  world_.note(trace_event::kind::strikes, at, [&] {
    std::string words = moves_one
        ? "is asked to move shard " + text(change.shard) + " to group " + text(change.groups.front())
        : change.what == shard_change::kind::drain ? "is asked to drain nodes"
                                                   : "is asked to rebalance on nodes";
    for (const auto id : change.nodes)
      words += ' ' + text(id);
    return words;
  });
  world_.runtime().post<shard_result>(world_.node(at).shards()->handle(), sharding::ask_controller{.change = change});
}

// -- faults ----------------------------------------------------------------------------------------------------------

// Many shards take many steps, and the faults must not grow with them.
void shard_operator::note_step(group_id group, sharding::operation_kind step) {
  auto& chance = world_.chance();
  if (strikes_after_steps_ && chance.chance(step == sharding::operation_kind::add_part ? 1 : 4)
      && chance.below(world_.shards().map().owners.size()) < 8)
    world_.runtime().after_steps(1 + chance.below(12), [this, group, step] { strike_party(group, step); });
}

/// Strikes the group's leader, all its members, or the leader of another party of a move.
void shard_operator::strike_party(group_id group, sharding::operation_kind step) {
  auto& chance = world_.chance();
  const auto& moves = world_.shards().map().moves;
  if (!strikes_after_steps_ || moves.empty())
    return;
  ++strikes_[step];
  const std::array parties{group, group, moves.begin()->second.from, moves.begin()->second.to, no_group};
  const auto party = world_.group(parties.at(chance.below(parties.size()))).leader();
  if (chance.chance(15))
    for (const auto& [id, member] : world_.group(group).founders().members)
      crash_for_a_while(id);
  else if (party != nobody && chance.chance(30))
    delay_for_a_while(party);
  else if (party != nobody)
    crash_for_a_while(party);
}

void shard_operator::crash_for_a_while(peer_id id) {
  fault f;
  f.what = world_.chance().chance(70) ? fault_kind::crash : fault_kind::kill;
  f.node = id;
  f.lasts = up_to(2000);
  world_.strike(f);
}

/// What the node sends now arrives seconds late, behind what its successor does.
void shard_operator::delay_for_a_while(peer_id id) {
  fault f;
  f.what = fault_kind::way;
  f.node = id;
  f.lasts = up_to(1500);
  f.quality = {std::chrono::seconds{1}, std::chrono::seconds{4}, 0, 0, false};
  for (const auto other : world_.ids()) {
    f.other = other;
    if (other != id)
      world_.strike(f);
  }
}

} // namespace troupe
