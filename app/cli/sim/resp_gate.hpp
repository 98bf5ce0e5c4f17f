/// \file
/// Redis clients in the simulator: what they say goes byte by byte through production's parser and connection.
#pragma once

#include "stage/cluster/gate.hpp"

#include <memory>

namespace troupe {

/// Connections to simulated gateways (resp_gateway.hpp), for the key-value workload. Requests are pipelined, and bytes
/// come in pieces of any size. Sometimes a client sends an unrelated command, ends its input, sends QUIT or hangs up.
/// Checks that every request gets one reply, in order, unless the connection ends. The gateway must not end it early by
/// itself.
[[nodiscard]] std::unique_ptr<client_gate> make_resp_gate(gate_parts parts);

} // namespace troupe
