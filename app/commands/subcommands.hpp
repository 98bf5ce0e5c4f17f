/// \file
/// What the handlers of subcommands share.
#pragma once

#include "app/commands/call.hpp"

#include <initializer_list>
#include <span>
#include <string_view>

namespace troupe::commands {

/// Throws `refused` with these texts in a row. As in Redis, what clients name ends before a byte that is zero.
[[noreturn]] void refuse_naming(std::initializer_list<std::string_view> texts);

/// Throws `refused` with Redis's error for options that a subcommand does not take. `container` is in upper case.
[[noreturn]] void refuse_options(const call& c, std::string_view container);

/// Writes the reply to HELP. A line that explains a subcommand begins with blanks. `container` is in upper case.
void reply_help(reply_writer& reply, std::string_view container, std::span<const std::string_view> lines);

} // namespace troupe::commands
