/// \file
/// Which groups of a log count. The log's owner keeps that list durably, outside the log.
#pragma once

#include "troupe/types.hpp"

#include <optional>
#include <set>

namespace troupe {

/// Without a list, every group counts.
using group_list = std::optional<std::set<group_id>>;

[[nodiscard]] inline bool is_listed(const group_list& list, group_id group) {
  return !list || list->contains(group);
}

} // namespace troupe
