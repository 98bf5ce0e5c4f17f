/// \file
/// What a client is told when Raft refuses.
#pragma once

#include "app/commands/row.hpp"
#include "troupe/raft_messages.hpp"

#include <string>
#include <string_view>

namespace troupe::resp {

/// The error for one operation that was refused: a code word to branch on, what is known, and what to do. `UNCERTAIN`
/// is said of writes only: a read that was lost sight of has done nothing and may be asked again.
[[nodiscard]] std::string_view refusal_text(refusal why, bool is_write);

/// The same, with `waits_for` as the reason for no leader, if the cluster is not founded yet.
[[nodiscard]] std::string refusal_text(refusal why, bool is_write, std::string_view waits_for);

/// Returns the error for a command that needs a higher feature level than the cluster has.
[[nodiscard]] std::string level_error(const commands::command& row);

/// Returns the RESP reply for an error.
[[nodiscard]] std::string error_reply(std::string_view text);

} // namespace troupe::resp
