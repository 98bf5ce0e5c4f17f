/// \file
/// Finds a failover that the source's master does not know of, by asking its present and former replicas.
///
/// For example, Sentinel promotes a replica, and demotes the old master only seconds later. Meanwhile that one looks
/// like a master whose clients have stopped.
#pragma once

#include "app/cli/import/replication_link.hpp"

#include <map>
#include <set>

namespace troupe::importing {

class source_replicas {
public:
  /// Remembers these replicas. Beyond 16, it forgets those that it has met first.
  void add(const std::vector<endpoint>& replicas);
  [[nodiscard]] const std::vector<endpoint>& all() const { return known_; }

  /// Takes what the master has just reported, and remembers its replicas.
  /// Returns false if that outdates the last result of `find_successor`.
  bool note_master(const source_status& status);

  /// Returns the master that has taken over, if a replica shows one. `followed` are the replication ids of all masters.
  /// Waits up to a second for each. Calls `notify`, if it is set, once for each that it cannot ask.
  [[nodiscard]] std::optional<endpoint> find_successor(const std::set<std::string>& followed,
                                                       const server_access& access,
                                                       const replication_link::listener& notify);

  /// Learns the replicas of the replicas, while they still follow.
  void explore(const server_access& access) { static_cast<void>(find_successor({master_.history}, access, {})); }

private:
  [[nodiscard]] bool has_left(const source_status& replica, bool is_listed) const;

  source_status master_;
  std::vector<endpoint> known_;
  std::map<std::string, instant> unasked_; ///< With the time of the next try.
};

} // namespace troupe::importing
