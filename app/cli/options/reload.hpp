/// \file
/// What a configuration that is read again changes about a node that runs.
#pragma once

#include "app/cli/options/program_options.hpp"

#include <string>
#include <vector>

namespace troupe {

/// Names of settings that say something else than before.
struct settings_change {
  std::vector<std::string> taken;         ///< They count from now on.
  std::vector<std::string> needs_restart; ///< They count once the node is started again.
};

/// Takes what can be taken from `read` into `running`, and says what has changed.
[[nodiscard]] settings_change take_over(node_settings& running, const node_settings& read);

} // namespace troupe
