/// \file
/// What a node measures of its memory. It reports that to all other members.
#pragma once

#include "messages/memory_account.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::resp {

/// All sizes are in bytes, and were measured together.
struct memory_report {
  std::int64_t limit = 0;       ///< The limit in force, or else the backstop. 0: neither.
  bool is_backstop = false;     ///< Nothing is evicted for it.
  std::int64_t used = 0;        ///< What counts towards `limit`: its data, and the shards that it has reserved.
  std::int64_t live_bytes = 0;  ///< Its data.
  std::int64_t needed = 0;      ///< The least limit that works, if `limit` is below that.
  std::int64_t margin = 0;      ///< By how much its groups together may pass their budget.
  std::int64_t most_budget = 0; ///< The guard grants no more budget at once. 0: there is no guard.
  std::int64_t groups = 1;      ///< How many groups share its budget.
  std::vector<replica_size> replicas = {};
  std::int64_t wanted = 0;         ///< By the largest write that waits for eviction. 0: none does.
  std::uint64_t wanting_group = 0; ///< That write's.
  std::int64_t resident = 0;
  std::int64_t allowed = 0;     ///< By the system. 0: unknown.
  std::int64_t cache_limit = 0; ///< The highest limit that a cache can have within that.
  std::uint64_t keys = 0;
  std::uint64_t expiring_keys = 0;
  std::uint64_t evicted_keys = 0;
  std::int64_t max_memory = 0; ///< As CONFIG GET shows it.
  std::int64_t max_memory_flag = 0;
  std::string policy_flag = {};
  std::string policy = {};    ///< In force.
  bool is_policy_set = false; ///< By CONFIG SET.

  /// Returns whether the node refuses all writes for its `maxmemory`, so that neither deleting nor evicting helps.
  [[nodiscard]] bool is_limit_too_low() const { return limit > 0 && !is_backstop && needed >= limit; }
  /// Returns whether the guard's grant ends before the data reach the point of eviction, or their limit.
  [[nodiscard]] bool is_guard_first() const {
    return most_budget != 0 && used <= limit
        && most_budget < std::max<std::int64_t>(limit - used - limit / reserve_part, 1);
  }
  /// Returns the bytes that the node can still take; negative if it is over its limit. It must have a limit.
  [[nodiscard]] std::int64_t budget() const {
    return most_budget != 0 ? std::min(limit - used, most_budget) : limit - used;
  }
};

namespace action {
/// The other nodes are to receive this report, with the next of their usual ones unless it is urgent.
struct report_memory {
  std::shared_ptr<const memory_report> report;
  bool is_urgent = false;
};
} // namespace action

} // namespace troupe::resp
