/// \file
/// `troupe node`: one node of a cluster.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/parse.hpp"

#include <functional>

namespace troupe {

/// Reads the command line, the environment and the configuration file again.
using configuration_reader = std::function<std::variant<program_options, early_end>()>;

/// Runs until SIGTERM or SIGINT, or until the node cannot go on. SIGHUP has it read its configuration again.
[[nodiscard]] exit_code run_node(node_settings settings, const configuration_reader& read_again);

} // namespace troupe
