/// \file
/// What a node does when its disk lets a start fail.
#pragma once

#include "app/cli/node/pod.hpp"
#include "app/http/service.hpp"
#include "persistence/errors.hpp"

#include <functional>
#include <string>

namespace troupe {

/// Returns the message of `fault`. For damage it adds a remedy that this node's cluster can take.
[[nodiscard]] std::string with_remedy(const storage_error& fault, const node_settings& settings);

/// Calls `start`, and again while it finds no space on the disk. Returns when SIGTERM or SIGINT comes meanwhile.
/// A new data directory that does not fit is an error in the setup, so that `io_error` is thrown.
/// The HTTP service that `start` creates outlasts each try, and reports the full disk.
void retry_while_disk_full(const node_settings& settings, stop_signals& signals,
                           const std::function<void(std::unique_ptr<http::service>&)>& start);

} // namespace troupe
