/// \file
/// The errors that a client receives when Raft refuses an operation.
#pragma once

#include "app/commands/row.hpp"
#include "app/protocol/slots.hpp"
#include "troupe/raft_messages.hpp"

#include <string>
#include <string_view>

namespace troupe::resp {

struct node_state;

/// The error for an operation that the gateway has no room for.
inline constexpr std::string_view gateway_busy_text = "BUSY too many operations wait at this node (--max-gathered, "
                                                      "--max-unanswered); nothing was done, try again later";

/// Returns that text, or names the trouble of the shard whose operations have used up the room.
[[nodiscard]] std::string gateway_busy_error(const node_state& node, store_id store);

/// Returns the error for a refused operation: an error code, what is known, and what to do. Only writes get
/// `UNCERTAIN`: a lost read has no effect and may be repeated.
[[nodiscard]] std::string_view refusal_text(refusal why, bool is_write);

/// Like the overload above. It names the cause where `node` knows it: why the peer is busy, or not founded.
/// For a shard, the cause is that of its own group.
[[nodiscard]] std::string refusal_text(refusal why, bool is_write, const node_state& node, store_id store = root_store);

/// Returns the error for a command that needs a higher feature level than the cluster has.
[[nodiscard]] std::string level_error(const commands::command& row);

/// Returns the RESP reply for an error.
[[nodiscard]] std::string error_reply(std::string_view text);

} // namespace troupe::resp
