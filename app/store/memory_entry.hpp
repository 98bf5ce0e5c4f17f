/// \file
/// The entry by which a leader bounds the memory of its group.
///
///     opcode::memory   u8 is full                    a mark, which counts until the group has limits
///     opcode::memory   u8 kind, group, limits        from feature level 3 on
///
/// Each is one argument of app/kv/command.hpp. Group and limits are varints: see messages/memory_account.hpp.
/// Kind 2 replaces the limits. Kind 3 counts only if the group has none.
#pragma once

#include "app/kv/databases.hpp"
#include "messages/memory_account.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::commands {

/// Returns the entry with these limits for `group`. A proposal counts only if the group has none yet.
[[nodiscard]] std::string memory_entry(std::uint64_t group, const memory_limits& limits, bool is_proposal = false);

/// Executes the argument of an `opcode::memory`. Returns false, and changes nothing, if it is malformed.
[[nodiscard]] bool apply_memory_entry(kv::databases& all, memory_account& account, std::string_view argument);

} // namespace troupe::commands
