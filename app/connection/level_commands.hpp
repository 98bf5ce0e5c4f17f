/// \file
/// Commands that need a higher feature level than the cluster has. See docs/decisions/0019-feature-level.md.
#pragma once

#include "app/connection/connection_call.hpp"

namespace troupe::resp {

/// From level 2 on, the command waits until the cluster has raised its level, and is then dispatched again.
/// If a member prevents that, or level 1 is missing, the client gets an error. That aborts an open transaction.
[[nodiscard]] dispatch_result require_level(const connection_call& c, feature_level level);
[[nodiscard]] inline dispatch_result require_level(const connection_call& c) {
  return require_level(c, c.row.since);
}

} // namespace troupe::resp
