/// \file
/// Debian's hosts file gives a machine's own name the address 127.0.1.1. No other machine reaches a node there.
#pragma once

#include "actors/link/endpoint.hpp"
#include "troupe/types.hpp"

#include <map>
#include <string>

namespace troupe {

/// Returns cause and remedy if `listen` is a name for loopback alone, and one of the `others` is not. Otherwise
/// returns an empty string. Waits for the name service.
[[nodiscard]] std::string check_loopback_name(const endpoint& listen, const std::map<peer_id, endpoint>& others);

} // namespace troupe
