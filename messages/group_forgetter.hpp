/// \file
/// Lets a store that several groups share drop one of them for good.
#pragma once

#include "troupe/types.hpp"

namespace troupe {

/// A `storage` may implement this, too. Otherwise it keeps every group.
class group_forgetter {
public:
  virtual ~group_forgetter() = default;

  /// Drops the group's vote, entries and snapshots. Later chores give their space back.
  /// Call it on the store's thread, once the group is durably unlisted and has no write under way.
  /// The group's id must never be used on this store again.
  virtual void forget(group_id group) = 0;
};

} // namespace troupe
