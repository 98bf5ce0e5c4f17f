/// \file
/// `troupe cert`.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe {

/// Never overwrites a certificate or a key. What it has written is durable when it returns.
[[nodiscard]] exit_code run_cert(const cert_settings& settings);

} // namespace troupe
