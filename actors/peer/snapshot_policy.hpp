/// \file
/// When a snapshot is due, and what may be forgotten once it is there. Pure.
#pragma once

#include "troupe/peer_options.hpp"
#include "troupe/storage.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace troupe {

/// What the log has behind the newest snapshot.
struct log_growth {
  std::size_t bytes = 0;
  std::uint64_t entries = 0;
  duration overtime{}; ///< See `overtime_after`.
};

/// Returns the overtime after more entries, whose applying `took` so long. Overtime is the time beyond an allowance
/// that ordinary commands stay well within. Cheap entries reduce it, so brief stalls of the thread do not add up.
[[nodiscard]] inline duration overtime_after(duration before, const log_growth& more, duration took) {
  const auto allowance = std::chrono::microseconds{25} * static_cast<std::int64_t>(more.entries)
      + std::chrono::nanoseconds{100} * static_cast<std::int64_t>(more.bytes);
  return std::max<duration>(before + took - allowance, duration::zero());
}

/// Returns whether a restart would repeat so much work that a snapshot is due.
/// The limit grows with the policy's limits and with the snapshot's size.
[[nodiscard]] inline bool is_replay_too_long(const snapshot_policy& policy, const log_growth& since,
                                             std::uint64_t newest_bytes) {
  constexpr std::chrono::duration<double> least{0.5};
  constexpr std::chrono::duration<double> per_byte_and_percent{2e-9};
  if (since.entries == 0 || since.overtime < least)
    return false;
  constexpr snapshot_policy usual;
  const auto scale = std::min(static_cast<double>(policy.log_bytes) / static_cast<double>(usual.log_bytes),
                              static_cast<double>(policy.log_entries) / static_cast<double>(usual.log_entries));
  const auto cost =
      per_byte_and_percent * static_cast<double>(newest_bytes) * static_cast<double>(policy.ratio_percent);
  return since.overtime >= std::max(least * scale, cost);
}

[[nodiscard]] inline bool is_snapshot_due(const snapshot_policy& policy, const log_growth& since,
                                          std::uint64_t newest_bytes) {
  if (since.entries == 0)
    return false;
  if (since.bytes >= policy.most_log_bytes)
    return true;
  const bool is_long = since.bytes >= policy.log_bytes || since.entries >= policy.log_entries;
  return is_long && since.bytes >= newest_bytes / 100 * policy.ratio_percent;
}

/// Returns whether a state has shrunk so far that the snapshots and the log before it mostly hold deleted data.
[[nodiscard]] constexpr bool has_shrunk(std::uint64_t peak_bytes, std::uint64_t state_bytes) {
  constexpr std::uint64_t least_gain_bytes = std::uint64_t{8} << 20;
  return state_bytes <= peak_bytes / 2 && peak_bytes - state_bytes >= least_gain_bytes;
}

/// What to let go of.
struct forgetting {
  log_index up_to;
  log_index oldest_snapshot;
  friend bool operator==(const forgetting&, const forgetting&) = default;
};

/// Returns what may be dropped, or nothing. `snapshots` are durable, oldest first. `bytes_behind` is the size of the
/// log between the last two.
/// The log is dropped only up to the oldest kept snapshot, the fallback if a newer one is damaged. Entries
/// stay for slow followers only if the log is short without them: large ones would fill the disk.
[[nodiscard]] inline std::optional<forgetting> plan_forgetting(const snapshot_policy& policy,
                                                               const std::vector<snapshot_mark>& snapshots,
                                                               std::size_t bytes_behind) {
  const auto kept = std::max<std::size_t>(policy.kept.value_or(default_snapshots_kept), 1);
  if (snapshots.size() < kept)
    return std::nullopt;
  const auto newest = snapshots.back().at.index;
  const auto oldest = snapshots[snapshots.size() - kept].at.index;
  const auto wanted = bytes_behind >= policy.log_bytes ? 0 : policy.trailing_entries.value_or(default_trailing_entries);
  const auto trailing = std::min(wanted, newest.value());
  const auto up_to = std::min(oldest, newest - trailing);
  return forgetting{up_to, oldest};
}

} // namespace troupe
