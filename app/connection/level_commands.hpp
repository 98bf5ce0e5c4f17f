/// \file
/// Commands that need a higher feature level than the cluster has. See docs/decisions/0019-feature-level.md.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// Handles a command that needs `level`, while the node is below it. A row's `since` leads here, too.
/// The command waits for level 2, or for a level that the node has promised, and is then dispatched again.
/// Otherwise the client gets an error that names the remedy. That aborts an open transaction.
[[nodiscard]] dispatch_result require_level(const connection_call& c, feature_level level);
[[nodiscard]] inline dispatch_result require_level(const connection_call& c) {
  return require_level(c, c.row.level_for(c.arguments));
}

} // namespace troupe::resp
