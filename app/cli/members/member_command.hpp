/// \file
/// `troupe member`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

[[nodiscard]] exit_code run_member(const member_settings& settings);

} // namespace troupe
