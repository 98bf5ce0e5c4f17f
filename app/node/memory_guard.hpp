/// \file
/// Keeps the process within what the system allows. It never evicts: see docs/decisions/0037-memory-room.md.
#pragma once

#include "messages/memory_shortage.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <optional>

namespace troupe::resp {

/// The process as the system counts it, in bytes.
struct system_memory {
  std::int64_t allowed = 0; ///< The least of all the system's bounds. 0: there is no guard.
  std::int64_t left = 0;    ///< Until the first bound is reached.
  std::int64_t resident = 0;
  duration took = {};       ///< To measure that.
  std::int64_t stacks = 0;  ///< The part of `allowed` that the threads' stacks take. Only resource limits count them.
  std::int64_t sockets = 0; ///< The kernel's socket buffers. Only cgroups count them.

  /// Returns the last bytes, which are kept for reads and deletions.
  [[nodiscard]] std::int64_t reserve() const;
  /// Returns the bytes that may be allocated before a stage begins; not positive once it has.
  [[nodiscard]] std::int64_t before(shortage stage) const;
};

class memory_guard {
public:
  /// Takes a measurement, and the node's data at that time. While `is_freeing`, deleted data give no new headroom.
  void note(const system_memory& measured, std::int64_t data_bytes, bool is_freeing = false);
  /// Takes the state of the node's snapshots. After an abandoned one, writes are refused until the next has ended.
  void note_snapshots(bool has_abandoned_one, bool is_saving, instant now);

  [[nodiscard]] const system_memory& measured() const { return measured_; }
  [[nodiscard]] bool has_reached(shortage stage) const { return measured_.before(stage) <= 0; }
  /// Returns the bytes that writes may still take; `memory_limits::unbounded` without a guard.
  [[nodiscard]] std::int64_t headroom() const;
  /// Returns as much of the margin `wanted` as fits beside a grant of `budget`. Data groups take it 1.5 times.
  [[nodiscard]] std::int64_t margin_beside(std::int64_t budget, std::int64_t wanted, bool is_sharded) const;
  /// Returns the highest limit at which a cache evicts before the guard refuses writes; 0 without a guard.
  [[nodiscard]] std::int64_t cache_limit() const;

private:
  system_memory measured_;
  std::int64_t most_stacks_ = 0;
  std::int64_t freed_bytes_ = 0;        ///< Of data, since `peak_bytes_`.
  std::int64_t peak_bytes_ = 0;         ///< Of data, since the process last grew into its reserve.
  std::int64_t reserve_then_ = 0;       ///< What was left of the reserve then.
  std::optional<instant> abandoned_at_; ///< Set until the next snapshot has ended.
};

/// Returns the limit for the data of a node without `maxmemory`, if the system allows it `allowed` bytes.
[[nodiscard]] std::int64_t backstop_within(std::int64_t allowed);

} // namespace troupe::resp
