/// \file
/// The rules that Redis 8 and Valkey 9 write beyond those of Redis 7.0.
#pragma once

#include "app/users/user.hpp"

namespace troupe::users {

/// Returns a check that also accepts those commands and categories of Redis 8 and Valkey 9 which Troupe lacks.
[[nodiscard]] command_check with_newer_names(command_check check);

/// Drops the rules about databases, and those about commands that `check` refuses. Every release can apply the rest.
/// `rules` have passed `check_rules`.
[[nodiscard]] std::vector<std::string> without_idle_rules(std::span<const std::string> rules,
                                                          const command_check& check);

} // namespace troupe::users
