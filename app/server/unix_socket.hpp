/// \file
/// The Unix socket at which a node accepts clients.
#pragma once

#include <sys/stat.h>

#include <expected>
#include <string>

namespace troupe::resp {

/// Returns a socket that listens at `path` with the permissions `mode`, or why there is none.
/// Replaces a socket file at which nobody listens. Leaves any other file as it is.
[[nodiscard]] std::expected<int, std::string> listen_on_unix_socket(const std::string& path, mode_t mode);

/// Returns whether a connection came through a Unix socket.
[[nodiscard]] bool is_unix_socket(int socket);

} // namespace troupe::resp
