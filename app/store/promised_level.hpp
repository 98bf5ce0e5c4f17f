/// \file
/// The feature level that a node has promised, for the replies of its stores to queries.
#pragma once

#include "troupe/types.hpp"

#include <atomic>

namespace troupe::kv {

/// A store knows no level until it applies an entry, and the level of the asking node lags after a restart.
/// The promise never lags: it is durable at every member before the level is in force.
///
/// Proof for the atomic: only the gateway sets it, and it never falls. It publishes no other data, so relaxed order
/// suffices. No entry reads it, so replicas stay equal. A message would miss the stores of shards that are still
/// loading.
class promised_level {
public:
  void set(feature_level level) { level_.store(level, std::memory_order_relaxed); }
  [[nodiscard]] feature_level get() const { return level_.load(std::memory_order_relaxed); }

private:
  std::atomic<feature_level> level_{1};
};

} // namespace troupe::kv
