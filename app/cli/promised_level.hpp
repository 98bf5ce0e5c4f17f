/// \file
/// A node that has just restarted reports a lower feature level than its cluster has. Tools wait for the true one.
#pragma once

#include "app/cli/real_time.hpp"
#include "messages/features.hpp"

#include <chrono>
#include <cstdint>
#include <thread>

namespace troupe {

/// Returns whether a node has promised more than it reports. Level 1 needs no promise.
[[nodiscard]] constexpr bool level_lags(std::uint64_t level, std::uint64_t promised) {
  return has_feature(promised, feature::level_entries) && level < promised;
}

/// Calls `ask_again` while `lags`. It gives up after five seconds: a promised level may never come into force.
void await_promised_level(const auto& lags, const auto& ask_again) {
  for (const auto deadline = now() + std::chrono::seconds{5}; lags() && now() < deadline; ask_again())
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
}

} // namespace troupe
