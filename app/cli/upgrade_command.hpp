/// \file
/// `troupe upgrade finish`: raises the cluster's feature level.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

[[nodiscard]] exit_code run_upgrade(const upgrade_settings& settings);

} // namespace troupe
