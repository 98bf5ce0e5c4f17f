/// \file
/// `troupe transfer`: has another node lead.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

[[nodiscard]] exit_code run_transfer(const transfer_settings& settings);

} // namespace troupe
