/// \file
/// The errors for commands that the table does not have.
#pragma once

#include "app/protocol/words.hpp"

#include <string>
#include <string_view>

namespace troupe::resp {

inline constexpr std::string_view not_in_transaction = "ERR Command not allowed inside a transaction";

/// Returns whether Troupe lacks this command, and Redis refuses it with `not_in_transaction` behind MULTI.
[[nodiscard]] bool is_missing_and_never_queued(std::string_view name);

/// Returns whether Redis 7.0 has a command of this name, and Troupe has not.
[[nodiscard]] bool is_only_of_redis(std::string_view name);

/// Returns why such a command is missing, or else `ERR unknown command ...` in the exact words that clients match.
[[nodiscard]] std::string unknown_command(command_words arguments);

} // namespace troupe::resp
