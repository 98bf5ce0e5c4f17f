/// \file
/// Advice about an RDB file that cannot be restored. An import replaces it, because its source is no saved file.
#pragma once

#include "persistence/node_backup.hpp"

#include <string>

namespace troupe::file_advice {

/// The whole refusal of a file that may lack keys.
inline constexpr auto slot_migration =
    "it was saved during a slot migration; save again when that has ended, and restore that file";
/// Each of these follows what to do with some keys.
inline constexpr auto in_spare_copy = " in a spare copy of the source, save again, and restore that file";
inline constexpr auto in_source = " in the source (SWAPDB, MOVE), save again, and restore that file";

/// Returns the library's call that restores an embedded cluster's backup.
[[nodiscard]] inline std::string restore_call_of(backup_kind kind) {
  return kind == backup_kind::node ? "troupe::node::restore" : "troupe::durable_peer::restore";
}

} // namespace troupe::file_advice
