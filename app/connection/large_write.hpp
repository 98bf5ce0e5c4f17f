/// \file
/// In a cache, a write that finds no budget waits while keys are evicted for it. See app/store/room_request.hpp.
#pragma once

#include "app/connection/connection_call.hpp"

#include <string>

namespace troupe::resp {

/// Returns whether the command could be too large for the margin, and keys could be evicted for it.
[[nodiscard]] bool may_await_budget(const connection_call& c);

/// Submits the command's `entry`, and repeats it once there is budget. The client's next command waits for the reply.
[[nodiscard]] dispatch_result submit_large_write(const connection_call& c, std::string entry);

} // namespace troupe::resp
