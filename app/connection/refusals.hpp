/// \file
/// The errors that a client receives when Raft refuses an operation.
#pragma once

#include "app/commands/row.hpp"
#include "troupe/raft_messages.hpp"

#include <string>
#include <string_view>

namespace troupe::resp {

/// Returns the error for a refused operation: an error code, what is known, and what to do. Only writes get
/// `UNCERTAIN`: a lost read has no effect and may be repeated.
[[nodiscard]] std::string_view refusal_text(refusal why, bool is_write);

/// Like the overload above. If the cluster is not founded yet, `waits_for` explains why there is no leader.
[[nodiscard]] std::string refusal_text(refusal why, bool is_write, std::string_view waits_for);

/// Returns the error for a command that needs a higher feature level than the cluster has.
[[nodiscard]] std::string level_error(const commands::command& row);

/// Returns the RESP reply for an error.
[[nodiscard]] std::string error_reply(std::string_view text);

} // namespace troupe::resp
