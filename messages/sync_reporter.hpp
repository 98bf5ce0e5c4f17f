/// \file
/// Lets a store report each sync of a write that needs several. See docs/decisions/0047-slow-parts.md.
#pragma once

#include <functional>

namespace troupe {

/// A `storage` may implement this, too. Otherwise each of its submits counts as one sync.
class sync_reporter {
public:
  virtual ~sync_reporter() = default;

  /// The store calls `report` after each sync of a submit but the last, on the thread that has submitted.
  /// An empty `report` ends the calls.
  virtual void report_syncs_to(std::function<void()> report) = 0;
};

} // namespace troupe
