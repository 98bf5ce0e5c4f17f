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

bool source_replicas::note_master(const source_status& status) {
  const bool is_unchanged = status.history == master_.history && status.replicas == master_.replicas;
  master_ = status;
  add(status.replicas);
  return is_unchanged;
}

// A promoted replica takes a new replication id, and keeps its master's as the second. So do its own replicas.
// After a partition, the old master still lists it for a minute.
// A restart of either side changes the ids again. So a former replica with any other id counts, too.
// One that is still listed does not: behind NAT, its address may lead to an unrelated server.
bool source_replicas::has_left(const source_status& replica, bool is_listed) const {
  return replica.history != master_.former_history
      && (replica.former_history == master_.history || (!replica.has_lost_master && !is_listed));
}

std::optional<endpoint> source_replicas::find_successor(const std::set<std::string>& followed,
                                                        const server_access& access,
                                                        const replication_link::listener& notify) {
  constexpr std::chrono::seconds timeout{1};
  auto listed = master_.replicas;
  for (const auto& each : std::vector{known_}) {
    const auto name = to_string(each);
    if (unasked_.contains(name) && now() < unasked_.at(name))
      continue;
    const auto deadline = now() + timeout;
    const auto asked = connection_to({each}, access, timeout).try_once({{"INFO", "replication"}}, {deadline, deadline});
    const auto& reply = asked.replies.front().text;
    const auto its = status_in_info(reply);
    if (its && its->history == master_.history) {
      listed.insert(listed.end(), its->replicas.begin(), its->replicas.end());
      add(its->replicas);
      if (!its->replica_of) // The import has gone on at this one.
        std::erase(known_, each);
    } else if (its && !followed.contains(its->history) && has_left(*its, std::ranges::count(listed, each) > 0)) {
      return its->replica_of.value_or(each);
    } else if (!its && notify) {
      // Most rounds skip the silent ones. Otherwise the source's pings would outrun every comparison of offsets.
      const auto pause = now() < deadline ? duration{} : 3 * timeout * std::ssize(known_) * std::ssize(followed);
      if (unasked_.insert_or_assign(name, now() + pause).second)
        notify("cannot ask the replica " + in_plain(name, 300) + " (" + in_plain(reply, 200)
               + "); before you move the clients, check that it was not promoted");
    }
  }
  return std::nullopt;
}

} // namespace troupe::importing
