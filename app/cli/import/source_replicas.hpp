/// \file
/// Finds a failover that the source's master does not know of, by asking its present and former replicas.
///
/// For example, Sentinel promotes a replica, and demotes the old master only seconds later. Meanwhile that one looks
/// like a master whose clients have stopped.
#pragma once

#include "app/cli/import/replication_link.hpp"

#include <set>

namespace troupe::importing {

class source_replicas {
public:
  /// Remembers these replicas. Beyond 16, it forgets those that it has met first.
  void add(const std::vector<endpoint>& replicas);
  [[nodiscard]] const std::vector<endpoint>& all() const { return known_; }

  /// Returns the master that has taken over the replication id `history`, if a replica shows one.
  /// Waits up to a second for each. Calls `notify` once for each that it cannot ask.
  [[nodiscard]] std::optional<endpoint> find_successor(const std::string& history, const server_access& access,
                                                       const replication_link::listener& notify);

private:
  std::vector<endpoint> known_;
  std::set<std::string> unasked_;
};

} // namespace troupe::importing
