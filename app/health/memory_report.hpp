/// \file
/// What a node measures of its memory. It reports that to all other members.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::resp {

/// All sizes are in bytes, and were measured together.
struct memory_report {
  std::int64_t limit = 0;              ///< `maxmemory`, or else the backstop. 0: neither.
  bool is_backstop = false;            ///< Nothing is evicted for it.
  std::int64_t used = 0;               ///< What counts towards `limit`.
  std::int64_t used_without_views = 0; ///< `live_bytes`, and the other memory as last measured without a view.
  std::int64_t live_bytes = 0;         ///< Of the keys in all its stores.
  std::int64_t needed = 0;             ///< What it would use without any keys. 0: unknown.
  bool is_view_held = false;           ///< A snapshot, backup or move keeps old values in memory.
  std::int64_t margin = 0;             ///< By how much its groups together may pass their room.
  std::int64_t most_room = 0;          ///< The system's limit bears no more room at once. 0: there is no such limit.
  std::int64_t groups = 1;             ///< How many groups share its room.
  /// The `memory_account::growth` of its replicas, by group.
  std::vector<std::pair<std::uint64_t, std::int64_t>> growth = {};
  std::int64_t wanted = 0;         ///< By the largest write that waits for eviction. 0: none does.
  std::uint64_t wanting_group = 0; ///< That write's.

  /// Returns whether even an empty node would reach its `maxmemory`, so that neither deleting nor evicting helps.
  [[nodiscard]] bool is_limit_too_low() const { return limit > 0 && !is_backstop && needed >= limit; }
  /// Returns the bytes that the node can still take; negative if it is over its limit. It must have a limit.
  [[nodiscard]] std::int64_t room() const { return most_room != 0 ? std::min(limit - used, most_room) : limit - used; }
};

namespace action {
/// The other nodes are to receive this report, with the next of their usual ones unless it is urgent.
struct report_memory {
  std::shared_ptr<const memory_report> report;
  bool is_urgent = false;
};
} // namespace action

} // namespace troupe::resp
