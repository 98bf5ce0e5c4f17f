/// \file
/// Decides from a node's statuses whether every member has applied what was committed when a wait began. No sockets.
#pragma once

#include "app/cli/node_status.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace troupe {

/// Only reports from after the wait's start count. A committed entry is in some member's log, so the highest `last` of
/// such reports is at least the commit index at the start. That needs no leader, and no knowledge of commits.
///
/// A group's goal is the lowest such number that any status has shown. So it does not run away under load, and it
/// falls when a new leader cuts uncommitted entries. Likewise a `group_host`'s later groups do not count.
class applied_watch {
public:
  /// Returns what is still missing; empty if nothing is. `waited` had passed since the start when `status` was asked
  /// for.
  [[nodiscard]] std::string step(const node_status& status, duration waited);

private:
  std::map<std::uint64_t, std::uint64_t> goals_; ///< By group.
  std::optional<std::uint64_t> newest_group_;    ///< Of a `group_host`.
};

} // namespace troupe
