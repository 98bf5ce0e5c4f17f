/// \file
/// Advice that both the links and the program print. `replace` ends a disk for good, so it always comes last.
#pragma once

#include "troupe/types.hpp"

#include <string>

namespace troupe {

/// For a member whose own data directory cannot be found.
[[nodiscard]] inline std::string lost_disk_remedy(peer_id id) {
  return "If that is lost, run troupe member replace " + std::to_string(id.value())
      + ", and start the node with the new ticket on a new directory";
}

/// For a node that shows a ticket with which another disk has joined.
[[nodiscard]] inline std::string used_ticket_remedy(peer_id id) {
  return "start node " + std::to_string(id.value()) + " only on the data directory that has joined. "
      + lost_disk_remedy(id);
}

} // namespace troupe
