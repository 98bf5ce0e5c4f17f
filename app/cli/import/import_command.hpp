/// \file
/// `troupe import`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Copies a serving Redis or Valkey into a cluster, and follows its writes.
[[nodiscard]] exit_code run_import(const import_settings& settings);

} // namespace troupe
