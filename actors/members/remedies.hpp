/// \file
/// Advice that both the links and the program print. `replace` ends a disk for good, so it always comes last.
#pragma once

#include "messages/terms.hpp"
#include "troupe/members.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

namespace troupe {

/// Returns whether the other `voters` are a quorum without `id`.
[[nodiscard]] inline bool is_replaceable(peer_id id, const std::vector<peer_id>& voters) {
  return voters.size() >= 3 || std::ranges::count(voters, id) == 0;
}

/// For a member whose own data directory cannot be found. A replacement needs a quorum without that member.
[[nodiscard]] inline std::string lost_disk_remedy(peer_id id, bool has_quorum) {
  if (!has_quorum)
    return "If that is lost, no quorum is left: make a new cluster with troupe recover, or from a backup with "
        + terms().restore;
  return "If that is lost, " + terms().replace_node + " " + std::to_string(id.value())
      + ", and start the node with the new ticket on a new directory";
}

/// For a node that shows a ticket with which another disk has joined.
[[nodiscard]] inline std::string used_ticket_remedy(peer_id id, bool has_quorum) {
  return "start node " + std::to_string(id.value()) + " only on the data directory that has joined. "
      + lost_disk_remedy(id, has_quorum);
}

/// Returns whom `self` waits for while its ticket is unused. Empty once it has joined.
[[nodiscard]] inline std::string why_not_joined(peer_id self, const std::vector<member_info>& members) {
  bool is_invited = false;
  std::string others;
  for (const auto& each : members)
    if (each.id == self)
      is_invited = each.role == member_role::invited;
    else if (each.role != member_role::invited)
      others += (others.empty() ? "node " : ", node ") + std::to_string(each.id.value()) + " at " + each.address;
  if (!is_invited)
    return {};
  return "no leader has accepted this node's ticket yet; it waits for " + others
      + ". Check that they run, have a leader, and can be reached from here";
}

/// Returns why the cluster refuses `self`, if most of the other voters do. `refusals` has the words of each that does.
/// Fewer are no verdict: a member may lag, or a stranger may answer at its address.
[[nodiscard]] inline std::string why_refused(peer_id self, const std::vector<member_info>& members,
                                             const std::map<peer_id, std::string>& refusals) {
  std::size_t voters = 0;
  std::size_t refusing = 0;
  std::string first;
  for (const auto& each : members) {
    if (each.id == self || (each.role != member_role::voter && each.role != member_role::leaving))
      continue;
    ++voters;
    if (refusals.contains(each.id) && ++refusing == 1)
      first = "node " + std::to_string(each.id.value()) + " at " + each.address
          + " refuses this node: " + refusals.at(each.id);
  }
  return 2 * refusing > voters ? first : "";
}

} // namespace troupe
