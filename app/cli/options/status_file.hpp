/// \file
/// `troupe status` and `troupe shard` also take a node's own file as `--config`, and then ask that node.
#pragma once

#include "app/cli/options/sources.hpp"

#include <string>

namespace troupe {

/// Reads a file of either kind. From a node's file it takes the client address, the password, and the CA if clients
/// must use TLS.
[[nodiscard]] collected_file collect_status_file(verb which, const std::string& path, const surroundings& world);

} // namespace troupe
