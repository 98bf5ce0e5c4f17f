#include "app/cli/import/former_replicas.hpp"

#include "app/cli/real_time.hpp"

#include <algorithm>

namespace troupe::importing {

void former_replicas::add(const std::vector<endpoint>& replicas) {
  constexpr std::ptrdiff_t most = 16;
  for (const auto& each : replicas)
    if (std::ranges::count(known_, each) == 0)
      known_.push_back(each);
  if (std::ssize(known_) > most)
    known_.erase(known_.begin(), known_.end() - most);
}

// A promoted replica takes a new replication id, and keeps its master's as the second. So do its own replicas.
std::optional<endpoint> former_replicas::find_successor(const source_status& source,
                                                        const server_access& access) const {
  constexpr std::chrono::seconds timeout{1};
  for (const auto& each : known_) {
    if (std::ranges::count(source.replicas, each) > 0)
      continue;
    const auto deadline = now() + timeout;
    const auto asked = connection_to({each}, access, timeout).try_once({{"INFO", "replication"}}, {deadline, deadline});
    if (const auto its = status_in_info(asked.replies.front().text); its && its->former_history == source.history)
      return its->replica_of.value_or(each);
  }
  return std::nullopt;
}

} // namespace troupe::importing
