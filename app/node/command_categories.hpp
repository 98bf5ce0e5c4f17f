/// \file
/// The categories by which Redis's access control knows commands.
#pragma once

#include "app/node/commands.hpp"
#include "app/node/subcommands.hpp"

#include <string_view>
#include <vector>

namespace troupe::resp {

/// In Redis's order.
[[nodiscard]] std::span<const std::string_view> all_categories();

/// In Redis's order: `read`, `string`, `fast`. A subcommand, if there is one, has its own.
[[nodiscard]] std::vector<std::string_view> categories_of(const command_description& command,
                                                          const subcommand* its = nullptr);

} // namespace troupe::resp
