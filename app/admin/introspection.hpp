/// \file
/// COMMAND: what redis-cli and client libraries ask to learn which commands there are.
#pragma once

#include "app/admin/node_call.hpp"

#include <string>
#include <string_view>

namespace troupe::resp {

/// Appends the reply to COMMAND and its subcommands.
void describe_commands(node_call& c);

/// Redis's `ERR unknown subcommand 'x'. Try COMMAND HELP.` `container` is lower case.
[[nodiscard]] std::string unknown_subcommand(std::string_view subcommand, std::string_view container);

} // namespace troupe::resp
