/// \file
/// Bounds and measures what the kernel holds for a client's socket. A cgroup is charged for it.
#pragma once

#include "app/server/pending_output.hpp"

#include <cstdint>
#include <optional>

namespace troupe::resp {

/// Makes the kernel accept output only while little is unsent. So a backlog stays in the process, within its bounds.
/// Bytes in flight do not count, and a far client keeps its rate.
void bound_unsent_output(int socket);

/// Makes the socket's close free its unsent bytes. Otherwise they stay until the kernel gives up on the client.
void drop_unsent_at_close(int socket);

/// Each returns 0 if the kernel does not know.
[[nodiscard]] std::int64_t unsent_bytes_in(int socket);
[[nodiscard]] std::int64_t unread_bytes_in(int socket);

/// Returns nothing if the client has acknowledged all output, or if the socket is not TCP.
/// The kernel gives up retransmitting after about 15 minutes. Repeated calls keep it going for `keepalive` of silence.
[[nodiscard]] std::optional<pending_output> check_pending_output(int socket, duration keepalive);

} // namespace troupe::resp
