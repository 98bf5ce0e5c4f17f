#include "app/node/sentinel.hpp"

namespace troupe::resp {

namespace {

/// A node that listens on all interfaces is named by the host at which the other members reach it.
announcement with_reachable_host(announcement node, peer_id id, const membership& members) {
  const auto* member = members.find(id);
  const bool is_wildcard = node.address.host.find_first_not_of("0.:") == std::string::npos;
  if (const auto link = is_wildcard && member != nullptr ? parse_endpoint(member->address) : std::nullopt)
    node.address.host = link->host;
  return node;
}

std::string host_and_port(const announcement& node) {
  return node.address.host + ' ' + std::to_string(node.address.port);
}

} // namespace

std::optional<announcement> sentinel::choose_master(const membership& members) const {
  if (leader_ == nobody)
    return std::nullopt;
  const auto found = others_.members.find(leader_);
  if (found == others_.members.end())
    return with_reachable_host(own_, self_, members);
  // A dead leader's link closes before the election begins. Some clients would dial its address for ever.
  if (!found->second.is_connected)
    return std::nullopt;
  return with_reachable_host(found->second.announced, leader_, members);
}

std::vector<sentinel_event> sentinel::update(const membership& members, instant now) {
  const auto next = choose_master(members);
  if (!next) {
    if (has_master())
      lost_at_ = now;
    return {};
  }
  const auto former = last_master(members);
  std::vector<sentinel_event> events;
  const bool has_moved = master_ && former.address != next->address;
  if (has_moved)
    events.push_back({"+sdown", "master " + name_ + ' ' + host_and_port(former)});
  if (has_moved || !master_)
    events.push_back({"+switch-master", name_ + ' ' + host_and_port(former) + ' ' + host_and_port(*next)});
  master_ = next;
  lost_at_.reset();
  return events;
}

announcement sentinel::last_master(const membership& members) const {
  return master_ ? *master_ : with_reachable_host(own_, self_, members);
}

std::vector<announced_member> sentinel::others(const membership& members, bool as_sentinels) const {
  std::vector<announced_member> all;
  for (const auto& [id, other] : others_.members) {
    const auto& address = as_sentinels ? other.announced.sentinel_address : other.announced.address;
    if (members.find(id) != nullptr && !address.host.empty())
      all.push_back({with_reachable_host({address, other.announced.run_id}, id, members), other.is_connected});
  }
  return all;
}

slot_map::node_list sentinel::cluster_nodes(const membership& members) const {
  slot_map::node_list all;
  const auto add = [&](peer_id id, const announcement& node, bool is_up) {
    if (!node.cluster_address.host.empty())
      all[id] = {with_reachable_host({node.cluster_address, {}}, id, members).address, is_up};
  };
  for (const auto& [reporter, other] : others_.members)
    for (const auto& [id, address] : other.announced.absent)
      if (id != self_ && members.find(id) != nullptr && !others_.members.contains(id))
        all[id] = {address, false};
  add(self_, own_, true);
  for (const auto& [id, other] : others_.members)
    if (members.find(id) != nullptr)
      add(id, other.announced, other.is_connected);
  return all;
}

} // namespace troupe::resp
