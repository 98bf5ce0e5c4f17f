/// \file
/// `troupe status`: shows the cluster and its problems, as one node sees them.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Prints the answer to stdout, or why there is none to stderr.
[[nodiscard]] exit_code run_status(const status_settings& settings);

} // namespace troupe
