/// \file
/// Finds a failover that the source's master does not know of, by asking the replicas that have left it.
///
/// For example, Sentinel promotes a replica, and demotes the old master only seconds later. Meanwhile that one looks
/// like a master whose clients have stopped.
#pragma once

#include "app/cli/import/replication_link.hpp"

namespace troupe::importing {

class former_replicas {
public:
  /// Remembers these replicas. Beyond 16, it forgets those that it has met first.
  void add(const std::vector<endpoint>& replicas);
  [[nodiscard]] const std::vector<endpoint>& all() const { return known_; }

  /// Returns the master that has taken the place of `source`, if a former replica shows one.
  /// Waits up to a second for each. One that does not reply shows nothing.
  [[nodiscard]] std::optional<endpoint> find_successor(const source_status& source, const server_access& access) const;

private:
  std::vector<endpoint> known_;
};

} // namespace troupe::importing
