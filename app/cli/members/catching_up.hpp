/// \file
/// `troupe status --wait`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Waits until all members are connected, and have applied what was committed at the call.
/// At a `group_host`, it also waits for the groups of each host that `settings.at` names.
/// Prints on stderr for whom it waits, and why it gives up.
[[nodiscard]] exit_code wait_for_members(const status_settings& settings);

} // namespace troupe
