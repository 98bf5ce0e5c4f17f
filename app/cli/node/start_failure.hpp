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

/// Returns the message of `fault`. If the node may not use its data directory, it adds a remedy with the user's id.
[[nodiscard]] std::string with_remedy(const io_error& fault, const node_settings& settings);

/// What outlasts a failed try of a start.
struct start_tries {
  std::unique_ptr<http::service> web; ///< It reports the full disk between the tries.
  /// The tries share one boot. Otherwise an old copy would outgrow the start ids by which its peers recognise it.
  std::uint64_t unused_boot = 0;
};

/// Calls `start`, and again while it finds no space on the disk. Returns when SIGTERM or SIGINT comes meanwhile.
/// A new data directory that does not fit is an error in the setup, so that `io_error` is thrown.
void retry_while_disk_full(const node_settings& settings, stop_signals& signals,
                           const std::function<void(start_tries&)>& start);

} // namespace troupe
