/// \file
/// `troupe bench`: how fast a server is.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Prints what was measured to stdout, and what did not go as asked to stderr.
[[nodiscard]] exit_code run_bench(const bench_settings& settings);

} // namespace troupe
