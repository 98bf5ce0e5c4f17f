/// \file
/// A trial runs commands without an effect, to see whether they keep within their limits.
/// Every replica runs it, and reaches the same outcome. See docs/decisions/0045-whole-transactions.md.
#pragma once

#include "app/kv/databases.hpp"

#include <cstdint>
#include <functional>

namespace troupe::commands {

struct trial_bounds {
  std::uint64_t live_bytes = kv::apply_context::no_bound;   ///< Of the whole store.
  std::uint64_t copied_bytes = kv::apply_context::no_bound; ///< As `kv::fork_budget` counts them.
};

struct trial_outcome {
  bool fits = false;              ///< The commands have kept within the bounds, and within their scratch memory.
  std::uint64_t copied_bytes = 0; ///< At their peak.
};

using trial_run = std::function<void(kv::databases&)>;

/// Calls `run` with a fork of `all`, and may end it by an exception. It must not touch `all` itself.
[[nodiscard]] trial_outcome try_on_fork(kv::databases& all, const trial_run& run, trial_bounds bounds);

/// Does the same for pure reads, which need no fork. They count as no hit and no use, and no client tracks them.
[[nodiscard]] trial_outcome try_reads(kv::databases& all, const trial_run& run, trial_bounds bounds);

} // namespace troupe::commands
