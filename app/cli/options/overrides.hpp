/// \file
/// What a node must report when one source of its settings overrides another.
#pragma once

#include "app/cli/options/sources.hpp"

#include <string>
#include <vector>

namespace troupe {

/// Returns a warning for each variable that a flag overrides with another value. No warning shows a value.
/// `config` is the path behind `--config`, or empty.
[[nodiscard]] std::vector<std::string> overridden_variables(const node_settings& node,
                                                            const std::vector<resolved_value>& values,
                                                            const std::string& config, const surroundings& world);

/// Returns an error if a variable or a file names a data directory, while the default flag's directory holds a node.
/// The node would otherwise start without its data.
[[nodiscard]] problem abandoned_data(const written_values& default_flags, const std::vector<resolved_value>& values,
                                     const surroundings& world);

} // namespace troupe
