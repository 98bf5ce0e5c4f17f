/// \file
/// What the program says about itself: --help and --print-config.
#pragma once

#include "app/cli/options/sources.hpp"

namespace troupe {

/// `troupe --help`: the verbs, examples, where settings come from, exit codes.
[[nodiscard]] std::string general_help();

/// `troupe VERB --help`: the settings with their defaults. Advanced ones need `shows_all`, which is `--help-all`.
[[nodiscard]] std::string verb_help(verb which, bool shows_all);

/// `--print-config`: all values as a TOML file that --config takes back, each with where it came from.
[[nodiscard]] std::string printed_config(verb which, const std::vector<resolved_value>& values);

} // namespace troupe
