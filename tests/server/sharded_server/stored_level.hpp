/// \file
/// Reads a shard's feature level from stopped nodes. The source is compiled alone: the library has an `outcome`, too.
#pragma once

#include "troupe/shard_map.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::sharded_tests {

/// Replays the longest log of `group`. Returns nothing if the group does not hold the shard.
[[nodiscard]] std::optional<feature_level> stored_level(const std::vector<std::string>& data_directories,
                                                        group_id group, shard_id shard);

} // namespace troupe::sharded_tests
