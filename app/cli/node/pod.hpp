/// \file
/// `troupe node --stateful-set`. A pod cannot get other flags than its siblings, so it waits where another node exits.
#pragma once

#include "app/cli/options/program_options.hpp"
#include "app/cli/stop_signals.hpp"

namespace troupe {

/// Waits until the node can listen at its own name. If the peers have refused its empty volume, also waits for the file
/// `ticket` in the data directory. Puts such a ticket into `settings`.
/// Returns false if SIGTERM or SIGINT came first. Throws `storage_error` if the directory is damaged.
[[nodiscard]] bool prepare_pod(node_settings& settings, stop_signals& signals);

/// Returns whether the data directory has another ticket for this node than the one that it started with.
[[nodiscard]] bool has_new_ticket(const node_settings& settings);

} // namespace troupe
