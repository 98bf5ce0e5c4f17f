/// \file
/// Times for tests in real time, long enough that a busy machine fails none.
#pragma once

#include "troupe/peer_options.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace troupe::testing {

/// How long a test waits for something that must happen.
inline constexpr std::chrono::seconds longest_wait{120};

inline constexpr std::chrono::seconds long_election_timeout_min{3};
inline constexpr std::chrono::seconds long_election_timeout_max{4};
inline constexpr std::chrono::seconds long_client_deadline{20};

/// Gives a peer long timeouts: a node that waits for a core or a disk deposes nobody, and fails no command.
inline void be_patient(peer_options& options) {
  options.times.election_timeout_min = long_election_timeout_min;
  options.times.election_timeout_max = long_election_timeout_max;
  options.client_deadline = long_client_deadline;
}

/// Returns a node's `flags` with the same timeouts and with small segments, unless they name their own.
/// With default segments each node first writes 128 MiB, which stalls the syncs of all other tests.
[[nodiscard]] inline std::vector<std::string> patient(std::vector<std::string> flags) {
  const auto text = [](std::chrono::seconds time) { return std::to_string(time.count()) + "s"; };
  const std::vector<std::pair<std::string, std::string>> defaults{
      {"--election-timeout", text(long_election_timeout_min) + ".." + text(long_election_timeout_max)},
      {"--client-deadline", text(long_client_deadline)},
      {"--segment-size", "2MiB"}};
  for (const auto& [name, value] : defaults)
    if (std::find(flags.begin(), flags.end(), name) == flags.end())
      flags.insert(flags.end(), {name, value});
  return flags;
}

} // namespace troupe::testing
