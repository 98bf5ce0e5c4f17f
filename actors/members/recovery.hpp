/// \file
/// Finds the configurations on a disk.
#pragma once

#include "messages/membership.hpp"
#include "troupe/storage.hpp"

namespace troupe {

/// That of the newest snapshot, and those of the entries behind it, by index. Reads all these entries, and throws what
/// the store throws.
[[nodiscard]] std::map<log_index, membership> read_configurations(storage& store, group_id group,
                                                                  const recovered_group& log);

} // namespace troupe
