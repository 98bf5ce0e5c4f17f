/// \file
/// Turns measurements of memory into the limits that a group's leader logs.
#pragma once

#include "app/health/memory_report.hpp"
#include "app/kv/cluster_settings.hpp"
#include "messages/memory_account.hpp"

#include <cstdint>
#include <span>

namespace troupe::resp {

/// By so many bytes a node's data may pass its budget, if the system allows that much.
inline constexpr std::int64_t usual_memory_margin = std::int64_t{64} << 20;

/// A cache's group has a margin so many times as large. Within one usual margin, its leader evicts by use.
inline constexpr std::int64_t cache_margin_factor = 4;

/// Returns `memory_report::most_budget` for `memory_guard::headroom`.
[[nodiscard]] std::int64_t most_budget_within(std::int64_t headroom);

/// Returns the report of a node that counts `data_bytes` more, and has `process_bytes` less headroom.
[[nodiscard]] memory_report with_more_used(memory_report node, std::int64_t data_bytes, std::int64_t process_bytes);

/// Brings a voter's report up to those of another node's replicas that have applied more.
/// So neither a late report nor a lagging voter stops writers early, or evicts keys.
/// Unless `may_grow`, it takes only replicas that have shrunk.
void take_newer_sizes(memory_report& voter, std::span<const replica_size> others, bool may_grow = true);

/// Does the same with the replicas of the leader's own node.
void take_own_sizes(memory_report& voter, std::span<const replica_size> own);

/// What a leader knows of eviction in a group.
struct eviction_facts {
  kv::eviction_policy policy = kv::eviction_policy::noeviction;
  bool is_exhausted = false; ///< The group has no key that the policy could evict.
  std::int64_t usual_margin = usual_memory_margin;
};

/// Returns the limits that the fullest of `voters` sets for a group. `own` is the account of the leader's replica.
[[nodiscard]] memory_limits plan_limits(const memory_account& own, std::span<const memory_report> voters,
                                        const eviction_facts& eviction = {});

/// The growths at which a group alone takes the fullest of its voters to 95 % and to 90 % of its limit.
/// Below `begin`, a group that has used its budget needs a renewal, and no eviction.
struct eviction_thresholds {
  std::int64_t begin = -memory_limits::unbounded;
  std::int64_t end = -memory_limits::unbounded;
};

[[nodiscard]] eviction_thresholds plan_eviction_thresholds(const memory_account& own,
                                                           std::span<const memory_report> voters);

/// Returns `memory_limits::most_session_growth` for `planned`. It stays as it is unless it changes much.
/// The leader's node has `session_bytes` in all its `groups` together, measured with `own`.
[[nodiscard]] std::int64_t plan_session_growth(const memory_account& own, const memory_limits& planned,
                                               std::int64_t session_bytes, std::int64_t groups);

/// Returns whether `planned` differs enough from the account's limits to be worth an entry.
[[nodiscard]] bool needs_renewal(const memory_account& account, const memory_limits& planned);

} // namespace troupe::resp
