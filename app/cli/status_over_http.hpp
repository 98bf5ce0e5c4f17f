/// \file
/// Lets the tools use a node's HTTP port. An embedded node has no other.
#pragma once

#include "actors/client/resp_client.hpp"
#include "app/cli/server_access.hpp"

#include <functional>
#include <optional>
#include <string_view>

namespace troupe {

/// What a tool does at an HTTP port.
enum class http_use : std::uint8_t {
  none,   ///< Each command gets an error that says what the port is for.
  status, ///< TROUPE STATUS and TROUPE WAIT work at any node's.
  admin,  ///< The calls of app/http/admin.hpp work at an embedded node that admits this operator.
};

/// Returns what a client port would reply to `command`. Returns nothing if no HTTP server responds.
[[nodiscard]] std::optional<resp_reply> call_over_http(const endpoint& at, const server_access& access, http_use use,
                                                       const std::vector<std::string>& command, instant deadline);

/// Passes the bytes of an embedded node's backup to `take`, which returns false to give up. Each piece has `timeout`.
/// Once the backup is whole, it returns the index of its last entry as an integer. Otherwise the reply is an error, or
/// lost.
[[nodiscard]] resp_reply stream_backup(const endpoint& at, const server_access& access, duration timeout,
                                       const std::function<bool(std::string_view)>& take);

} // namespace troupe
