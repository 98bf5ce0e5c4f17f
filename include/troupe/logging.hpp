/// \file
/// Where the library's log lines go.
#pragma once

#include <memory>

namespace spdlog {
class logger;
}

namespace troupe {

/// Sets the library's logger. Each event is one line of `key=value` pairs. The levels are:
///
///     warn   what may need attention; higher levels report what ends a node
///     info   roles, terms, snapshots and links
///     debug  each batch of entries that a peer writes to its log (`event=batch`), and links that others open
///     trace  each message between peers, when it is sent (`event=said`) and when it arrives (`event=heard`): what was
///            sent and did not arrive was lost
///
/// Until this is called, warnings go to stderr, through a logger that spdlog knows as "troupe". Call it before the
/// first node or peer is made, and give a logger that may be used from any thread and is quick.
/// The library keeps it until the process has ended, because a node may outlive static objects.
void log_to(std::shared_ptr<spdlog::logger> logger);

} // namespace troupe
