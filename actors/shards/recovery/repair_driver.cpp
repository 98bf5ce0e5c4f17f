#include "actors/shards/recovery/repair_driver.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

/// Returns a lost member that is still in the cluster; `nobody` once links refuse them all.
peer_id unfenced_member(const group_repair& repair, const membership& roster) {
  const auto found = std::ranges::find_if(repair.lost, [&](const auto& each) { return !is_gone(roster, each); });
  return found != repair.lost.end() ? found->id : nobody;
}

/// A replica that has not been described yet has no id.
bool has_applied_whole_log(const peer_state* state) {
  return state != nullptr && state->id != nobody
      && (state->applied >= state->last || TROUPE_MUTANT(recovery_omits_log_tail));
}

} // namespace

void repair_driver::run(shard_id shard, const auto& event, instant now) {
  auto& running = salvagers_.at(shard);
  auto [next, log] = running.core.step(event, now);
  if (!log.empty())
    out_.log.push_back(std::move(log));
  if (next)
    out_.requests.emplace_back(operation_tag{shard, running.request = ++last_request_, tag_mark}, std::move(*next));
}

repair_driver::output repair_driver::follow(const repair_facts& facts, const own_replicas& own, instant now) {
  const auto& map = facts.map;
  std::erase_if(salvagers_, [&](const auto& each) {
    const auto open = map.moves.find(each.first);
    return open == map.moves.end() || open->second != each.second.core.move();
  });
  for (const auto& [shard, move] : map.moves) {
    if (!map.is_given_up(move.from) || salvagers_.contains(shard))
      continue;
    const auto& source = map.groups.at(move.from);
    const auto survivor = present_survivor(source, facts.roster);
    const bool is_own =
        survivor == nobody ? own.leads(move.to) : survivor == self_ && has_applied_whole_log(own.state(move.from));
    if (is_own && unfenced_member(*source.repair, facts.roster) == nobody)
      salvagers_.emplace(shard, running_salvage{{shard, map, survivor == self_}});
  }
  return tick(now);
}

repair_driver::output repair_driver::round(const repair_facts& facts, const own_replicas& own, instant now) {
  for (const auto& [id, group] : facts.map.groups) {
    if (!group.repair)
      continue;
    const auto survivor = present_survivor(group, facts.roster);
    const auto unfenced = unfenced_member(*group.repair, facts.roster);
    if (unfenced != nobody && own.leads(no_group) && !out_.removal)
      out_.removal = unfenced;
    else if (unfenced == nobody && survivor == self_ && !has_applied_whole_log(own.state(id)))
      out_.whole_logs.push_back(id);
  }
  return follow(facts, own, now);
}

repair_driver::output repair_driver::receive(operation_tag tag, std::optional<std::string_view> answer, instant now) {
  const auto shard = static_cast<shard_id>(tag.client);
  const auto found = salvagers_.find(shard);
  if (found == salvagers_.end() || found->second.request != tag.sequence)
    return {};
  if (answer)
    run(shard, salvager::answered{*answer}, now);
  else
    run(shard, salvager::refused{}, now);
  return std::exchange(out_, {});
}

repair_driver::output repair_driver::tick(instant now) {
  for (const auto& [shard, running] : salvagers_)
    run(shard, salvager::tick{}, now);
  return std::exchange(out_, {});
}

instant repair_driver::deadline() const {
  auto due = instant::max();
  for (const auto& [shard, running] : salvagers_)
    due = std::min(due, running.core.deadline());
  return due;
}

} // namespace troupe::sharding
