/// \file
/// Turns measurements of memory into the limits that a group's leader logs.
#pragma once

#include "app/health/memory_report.hpp"
#include "app/kv/cluster_settings.hpp"
#include "messages/memory_account.hpp"

#include <cstdint>
#include <span>

namespace troupe::resp {

/// By so many bytes a node's data may pass its room, if the system allows that much.
inline constexpr std::int64_t usual_memory_margin = std::int64_t{64} << 20;

/// Returns the limit of a node without `maxmemory`, if the system allows it `allowed` bytes.
[[nodiscard]] std::int64_t backstop_within(std::int64_t allowed);
/// Returns the margin of a node with that limit. `allowed` is 0 if the system sets no limit.
[[nodiscard]] std::int64_t margin_within(std::int64_t allowed, std::int64_t limit);

/// Returns `memory_report::most_room` of a node that has allocated `used` bytes.
[[nodiscard]] std::int64_t most_room_within(std::int64_t allowed, std::int64_t used);

/// Returns the report of a node that uses `bytes` more beside its keys.
[[nodiscard]] memory_report with_more_used(memory_report node, std::int64_t bytes);

/// Adds to a voter's report what its groups have grown since, as the leader's node knows from its own `accounts`.
/// So neither a late report nor a lagging voter stops writers early. It changes nothing unless all groups are known.
void add_later_growth(memory_report& voter, std::span<const memory_account> accounts);

/// What a leader knows of eviction in a group.
struct eviction_facts {
  kv::eviction_policy policy = kv::eviction_policy::noeviction;
  bool is_exhausted = false; ///< The group has no key that the policy could evict.
};

/// Returns whether a view keeps so many evicted keys that the node has used `1 / part` of its margin.
[[nodiscard]] bool is_strained(const memory_report& node, std::int64_t part);

/// Returns the limits that the fullest of `voters` sets for a group. `own` is the account of the leader's replica.
[[nodiscard]] memory_limits plan_limits(const memory_account& own, std::span<const memory_report> voters,
                                        const eviction_facts& eviction = {});

/// Returns `memory_limits::most_session_growth` for `planned`. It stays as it is unless it changes much.
/// The leader's node has `session_bytes` in all its `groups` together, measured with `own`.
[[nodiscard]] std::int64_t plan_session_growth(const memory_account& own, const memory_limits& planned,
                                               std::int64_t session_bytes, std::int64_t groups);

/// Returns whether `planned` differs enough from the account's limits to be worth an entry.
[[nodiscard]] bool needs_renewal(const memory_account& account, const memory_limits& planned);

} // namespace troupe::resp
