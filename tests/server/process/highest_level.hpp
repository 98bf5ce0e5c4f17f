/// \file
/// The feature level of a new cluster, which rises some time after the nodes serve.
#pragma once

#include "app/cli/demo_cluster.hpp"

#include <algorithm>

namespace troupe {

/// Returns whether every node replies, and is at the highest level that it supports.
[[nodiscard]] inline bool has_highest_level(demo_cluster& cluster) {
  return std::ranges::all_of(cluster.members(), [&](const demo_cluster::member& each) {
    const auto status = cluster.status_of(each.id);
    return status && status->level >= status->supported_level;
  });
}

} // namespace troupe
