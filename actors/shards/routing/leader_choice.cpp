#include "actors/shards/routing/leader_choice.hpp"

namespace troupe::sharding {

namespace {

/// Returns another member that could serve at once; `nobody` if there is none.
peer_id ready_successor(group_id group, const leader_choice::facts& known) {
  if (const auto found = known.map.groups.find(group); found != known.map.groups.end())
    for (const auto& each : found->second.members)
      if (known.relays.is_direct(each.id) && known.picture.is_ready(group, each.id))
        return each.id;
  return nobody;
}

} // namespace

void leader_choice::report(node_report& own) {
  own.wants_to_lead = std::exchange(wanted_, {});
  for (const auto& [group, health] : own.replicas)
    if (is_leaving_ || !replicas_.contains(group) || !replicas_.at(group).ready.can_serve())
      own.unready.insert(group);
}

void leader_choice::handle(role change, const facts&) {
  if (change.group == no_group)
    leads_root_ = change.leads;
  else if (std::exchange(replicas_[change.group].leads, change.leads) != change.leads)
    wanted_.erase(change.group);
}

// A replica that was elected during its replay hands over.
void leader_choice::handle(const described& event, const facts& known) {
  auto& own = replicas_[event.group];
  const bool could_serve = own.ready.can_serve();
  own.ready.step(event.state, times_);
  out_.needs_report = could_serve != own.ready.can_serve();
  const auto group = known.map.groups.find(event.group);
  if (own.leads) {
    const auto next = own.ready.is_replaying() ? ready_successor(event.group, known) : nobody;
    if (next != nobody)
      out_.hand_overs.emplace_back(event.group, hand_over{next, handover_reason::placement});
  } else if (group != known.map.groups.end() && group->second.members.front().id == self_ && !is_leaving_
             && own.ready.should_lead() && now_ >= own.yields_until) {
    wanted_.insert(event.group);
    out_.needs_report = true;
  }
}

void leader_choice::handle(asked request, const facts&) {
  if (const auto own = replicas_.find(request.group); own != replicas_.end() && own->second.leads)
    out_.hand_overs.emplace_back(request.group, hand_over{request.by, handover_reason::placement});
}

// Raft's messages are not relayed. So a node that is cut off from group 0's leader would lack users, scripts and map.
void leader_choice::handle(round, const facts& known) {
  const auto better = leads_root_ ? known.relays.better_connected() : std::set<peer_id>{};
  if (!std::exchange(had_better_root_, !better.empty())) // A node that starts needs a relay for a moment.
    return;
  for (const auto node : better)
    if (const auto* report = known.picture.report_of(node);
        report != nullptr && !report->is_behind && known.roster.ids().is_voter(node))
      out_.hand_overs.emplace_back(no_group, hand_over{node, handover_reason::placement});
}

void leader_choice::handle(const transfer_order& order, const facts& known) {
  constexpr auto choice_holds_for = std::chrono::minutes{10};
  const bool is_from_self = order.from == self_;
  if (order.group == no_group && is_from_self && leads_root_)
    out_.hand_overs.emplace_back(no_group, hand_over{nobody});
  for (auto& [group, own] : replicas_) {
    if (order.group == no_group ? !is_from_self : order.group != group)
      continue;
    if (is_from_self || order.to != nobody) {
      own.yields_until = order.to == self_ ? instant{} : now_ + choice_holds_for;
      wanted_.erase(group);
    }
    const auto next = order.to != nobody ? order.to : ready_successor(group, known);
    if (is_from_self && own.leads && next != nobody)
      out_.hand_overs.emplace_back(group, hand_over{next});
  }
}

void leader_choice::handle(leave, const facts& known) {
  out_.needs_report = !std::exchange(is_leaving_, true);
  wanted_.clear();
  for (const auto& [group, own] : replicas_)
    if (own.leads)
      out_.hand_overs.emplace_back(group, hand_over{ready_successor(group, known), handover_reason::stopping});
}

} // namespace troupe::sharding
