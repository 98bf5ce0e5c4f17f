/// \file
/// What a node gives up when the system leaves it little memory.
#pragma once

#include <cstdint>
#include <functional>

namespace troupe {

/// The stages of a shortage, in their order. Each one includes those before it.
enum class shortage : std::uint8_t {
  none,
  caches,   ///< Free pages, the log window, Lua's states and tracked keys go.
  clients,  ///< The clients that hold most are closed.
  backups,  ///< Backups and moves are abandoned.
  snapshot, ///< So is the snapshot.
  writes,   ///< Writes are refused.
  critical  ///< Half of the reserve for reads and deletions is gone.
};

/// Returns the bytes that the process may allocate before it reaches a stage. Any thread may call it. It may be slow.
using memory_gauge = std::function<std::uint64_t(shortage)>;

} // namespace troupe
