/// \file
/// Decides which replicas a disk lists, and which it unlists. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "persistence/host_list.hpp"

#include <map>
#include <set>

namespace troupe::groups {

/// A replica is listed before its first vote, and never again once it was unlisted. So no disk votes twice in a term.
class list_plan {
public:
  list_plan(peer_id self, const uuid& disk) : self_{self}, disk_{disk} {}

  /// The catalog's entry of that group may have changed.
  void note_change(group_id id) { changed_.insert(id); }

  struct output {
    std::map<group_id, group_left::reason> unlist;
    std::map<group_id, listed_replica> list;
  };
  /// Returns how the list differs from the catalog. It returns each difference again until the list has it.
  [[nodiscard]] output step(const catalog& present, const host_list_content& listed);

  /// Returns whether a catalog is as new as all that have changed the list. After a start, group 0 replays older ones.
  [[nodiscard]] static bool is_current(const catalog& present, const host_list_content& listed);

private:
  peer_id self_;
  uuid disk_;
  std::set<group_id> changed_;
};

} // namespace troupe::groups
