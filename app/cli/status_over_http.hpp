/// \file
/// Lets `troupe status` read a node's HTTP port. An embedded node has no other.
#pragma once

#include "actors/client/resp_client.hpp"
#include "app/cli/server_access.hpp"

#include <optional>

namespace troupe {

/// Returns what a client port would reply to TROUPE STATUS or TROUPE WAIT, and an error for any other command, or none.
/// Returns nothing if no HTTP server responds.
[[nodiscard]] std::optional<resp_reply> call_over_http(const endpoint& at, const server_access& access,
                                                       const std::vector<std::string>& command, instant deadline);

} // namespace troupe
