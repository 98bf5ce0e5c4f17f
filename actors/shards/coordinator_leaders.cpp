// Who leads: preferred leaders, handovers, and an operator's transfers.
#include "actors/shards/coordinator.hpp"

#include <algorithm>

namespace troupe::sharding {

// The preferred leader asks for its group once it can serve. A replica that was elected during its replay hands over.
void coordinator::choose_leader(group_id group, replica& own) {
  const bool could_serve = own.ready.can_serve();
  own.ready.step(own.state, options_.peer.times);
  is_report_due_ = is_report_due_ || could_serve != own.ready.can_serve();
  const auto known = map_->groups.find(group);
  if (leads(group)) {
    const auto next = own.ready.is_replaying() ? ready_successor(group) : nobody;
    if (next != nobody && own.handovers.try_begin(now_))
      out_.hand_overs.emplace_back(group, next);
  } else if (known != map_->groups.end() && known->second.members.front().id == options_.self && !is_leaving_
             && own.ready.should_lead() && now_ >= own.yields_until) {
    wanted_to_lead_.insert(group);
    is_report_due_ = true;
  }
}

// Raft's messages are not relayed. So a node that is cut off from group 0's leader would lack users, scripts and map.
void coordinator::choose_root_leader() {
  const auto better = leads_root_ ? relays_.better_connected() : std::set<peer_id>{};
  if (!std::exchange(had_better_root_, !better.empty())) // A node that starts needs a relay for a moment.
    return;
  for (const auto node : better)
    if (const auto* report = picture_.report_of(node);
        report != nullptr && !report->is_behind && roster_.ids().is_voter(node) && root_handovers_.try_begin(now_))
      out_.hand_overs.emplace_back(no_group, node);
}

peer_id coordinator::ready_successor(group_id group) const {
  if (const auto known = map_->groups.find(group); known != map_->groups.end())
    for (const auto& each : known->second.members)
      if (relays_.is_direct(each.id) && picture_.is_ready(group, each.id))
        return each.id;
  return nobody;
}

// A handover would cancel a move.
void coordinator::hand_over_to(peer_id node, const std::set<group_id>& wanted) {
  for (const auto group : wanted) {
    const auto is_moving = [&](const auto& each) {
      return each.second.core.move().from == group && each.second.core.is_under_way();
    };
    if (leads(group) && std::ranges::none_of(movers_, is_moving) && replicas_.at(group).handovers.try_begin(now_))
      out_.hand_overs.emplace_back(group, node);
  }
}

void coordinator::handle(const transfer_order& order) {
  for (const auto& [node, member] : roster_.members)
    if (node != options_.self)
      send_frame(status_exchange::encode_transfer(node, order));
  execute(order);
}

void coordinator::execute(const transfer_order& order) {
  constexpr auto choice_holds_for = std::chrono::minutes{10};
  const bool is_from_self = order.from == options_.self;
  if (order.group == no_group && is_from_self && leads_root_)
    out_.hand_overs.emplace_back(no_group, nobody);
  for (auto& [group, own] : replicas_) {
    if (order.group == no_group ? !is_from_self : order.group != group)
      continue;
    if (is_from_self || order.to != nobody) {
      own.yields_until = order.to == options_.self ? instant{} : now_ + choice_holds_for;
      wanted_to_lead_.erase(group);
    }
    const auto next = order.to != nobody ? order.to : ready_successor(group);
    if (is_from_self && leads(group) && next != nobody)
      out_.hand_overs.emplace_back(group, next);
  }
}

void coordinator::handle(event::leave) {
  is_report_due_ = !std::exchange(is_leaving_, true) || is_report_due_;
  wanted_to_lead_.clear();
  for (const auto& [group, each] : replicas_)
    if (leads(group))
      out_.hand_overs.emplace_back(group, ready_successor(group));
}

} // namespace troupe::sharding
