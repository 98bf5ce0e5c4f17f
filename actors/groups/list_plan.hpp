/// \file
/// Decides which replicas a disk lists, and which it unlists. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "persistence/host_list.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::groups {

/// A replica is listed before its first vote, and never again once it was unlisted. So no disk votes twice in a term.
class list_plan {
public:
  list_plan(peer_id self, const uuid& disk) : self_{self}, disk_{disk} {}

  /// The catalog's entry of that group may have changed.
  void note_change(group_id id) { changed_.insert(id); }

  /// A peer of that kind waits until the list has its promise.
  void note_promise(const std::string& kind, versioned_level level) {
    promises_[kind] = higher_of(promises_[kind], level);
  }

  /// Write the removal first, because it frees the space that the addition may need.
  struct output {
    host_list_change removal;
    std::vector<group_left> notices; ///< One for each replica of the removal.
    host_list_change addition;
  };
  /// Returns how the list differs from the catalog and the promises. It returns each difference until the list has it.
  [[nodiscard]] output step(const catalog& present, const host_list_content& listed);

  /// Returns whether a catalog is as new as all that have changed the list. After a start, group 0 replays older ones.
  [[nodiscard]] static bool is_current(const catalog& present, const host_list_content& listed);

private:
  peer_id self_;
  uuid disk_;
  std::set<group_id> changed_;
  std::map<std::string, versioned_level> promises_; ///< By kind.
};

} // namespace troupe::groups
