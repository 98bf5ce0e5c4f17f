/// \file
/// Advice that both the links and the program print. `replace` ends a disk for good, so it always comes last.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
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
           "troupe restore";
  return "If that is lost, run troupe member replace " + std::to_string(id.value())
      + ", and start the node with the new ticket on a new directory";
}

/// For a node that shows a ticket with which another disk has joined.
[[nodiscard]] inline std::string used_ticket_remedy(peer_id id, bool has_quorum) {
  return "start node " + std::to_string(id.value()) + " only on the data directory that has joined. "
      + lost_disk_remedy(id, has_quorum);
}

} // namespace troupe
