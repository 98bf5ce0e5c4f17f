/// \file
/// Finds a failover that the source's master does not know of, by asking its present and former replicas.
/// A master that an earlier run has followed counts as a former replica.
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
  /// Returns false if that outdates the last result of `find_doubt`.
  bool note_master(const source_status& status);

  /// Returns why another server may have writes that the master lacks, as the rest of a sentence about the source.
  /// Returns "" if none does. `followed` are the replication ids of all masters. Also learns the replicas' replicas.
  /// Waits up to a second for each. Calls `notify` once for each that it cannot ask.
  [[nodiscard]] std::string find_doubt(const std::set<std::string>& followed, const server_access& access,
                                       const replication_link::listener& notify);

  /// Returns whether a server has reported this replication id to `find_doubt`.
  [[nodiscard]] bool has_met(const std::string& history) const;

private:
  /// What is known of a server.
  struct last_result {
    std::optional<source_status> status; ///< Its last reply, unless it has stopped since.
    std::string failure;                 ///< Why it has not replied, if it runs.
    std::optional<instant> next_try;     ///< Set once it could not be asked.
    bool is_silent = false;              ///< The last question has timed out.
  };

  void ask(const endpoint& server, std::size_t masters, const server_access& access,
           const replication_link::listener& notify);
  [[nodiscard]] std::string doubt_from(const endpoint& address, const source_status& its, bool is_listed,
                                       const std::set<std::string>& followed) const;

  source_status master_;
  std::vector<endpoint> known_;
  std::map<std::string, last_result> results_; ///< By address.
};

} // namespace troupe::importing
