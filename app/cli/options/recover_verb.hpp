/// \file
/// The command line of `troupe recover`. Like that of `troupe log` it has no settings: directories, and how to print.
#pragma once

#include "app/cli/options/parse.hpp"

namespace troupe {

/// Reads the arguments behind `recover`.
[[nodiscard]] std::variant<program_options, early_end> parse_recover(const std::vector<std::string>& arguments,
                                                                     const surroundings& world);

} // namespace troupe
