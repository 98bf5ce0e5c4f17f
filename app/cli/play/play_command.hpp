/// \file
/// `troupe play`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Serves the simulator to a browser, until SIGINT or SIGTERM. Or exports the lessons.
[[nodiscard]] exit_code run_play(const play_settings& settings);

} // namespace troupe
