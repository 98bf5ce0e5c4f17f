/// \file
/// Estimates a transaction's replies, work and strings from its arguments and the sizes of its keys.
/// See docs/decisions/0045-whole-transactions.md.
#pragma once

#include "app/commands/growth.hpp"
#include "app/commands/row.hpp"
#include "app/kv/databases.hpp"

#include <cstdint>
#include <optional>
#include <span>

namespace troupe::commands {

[[nodiscard]] cost_class cost_class_of(const command& row);

/// Returns the most bytes that the commands reply together; nothing if any of them might pass a limit.
/// For example, `LRANGE q 0 9` leaves doubt if all of `q` would not fit into a reply.
/// Verdicts in logs depend on it, so a change of the estimate needs a feature level.
[[nodiscard]] std::optional<std::uint64_t> bound_of_replies(const kv::databases& all,
                                                            std::span<const planned_command> commands);

/// Returns true only if no command can pass a limit of size, work or scratch memory, and their replies fit together.
[[nodiscard]] inline bool surely_within_limits(const kv::databases& all, std::span<const planned_command> commands) {
  return bound_of_replies(all, commands).has_value();
}

} // namespace troupe::commands
