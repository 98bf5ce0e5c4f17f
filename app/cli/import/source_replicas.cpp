#include "app/cli/import/source_replicas.hpp"

#include "app/cli/real_time.hpp"
#include "app/cli/tool_client.hpp"

#include <algorithm>

namespace troupe::importing {

void source_replicas::add(const std::vector<endpoint>& replicas) {
  constexpr std::ptrdiff_t most = 16;
  for (const auto& each : replicas)
    if (std::ranges::count(known_, each) == 0)
      known_.push_back(each);
  if (std::ssize(known_) > most)
    known_.erase(known_.begin(), known_.end() - most);
}

// A promoted replica takes a new replication id, and keeps its master's as the second. So do its own replicas.
// After a partition, the old master still lists it for a minute.
std::optional<endpoint> source_replicas::find_successor(const std::string& history, const server_access& access,
                                                        const replication_link::listener& notify) {
  constexpr std::chrono::seconds timeout{1};
  for (const auto& each : known_) {
    const auto deadline = now() + timeout;
    const auto asked = connection_to({each}, access, timeout).try_once({{"INFO", "replication"}}, {deadline, deadline});
    const auto& reply = asked.replies.front().text;
    const auto its = status_in_info(reply);
    if (its && its->former_history == history)
      return its->replica_of.value_or(each);
    if (!its && unasked_.insert(to_string(each)).second)
      notify("cannot ask the replica " + in_plain(to_string(each), 300) + " (" + in_plain(reply, 200)
             + "); before you move the clients, check that it was not promoted");
  }
  return std::nullopt;
}

} // namespace troupe::importing
