#include "app/cli/import/source_replicas.hpp"

#include "app/cli/real_time.hpp"
#include "app/cli/tool_client.hpp"

#include <algorithm>
#include <utility>

namespace troupe::importing {

namespace {

/// A new run has no earlier reply of that server, and only warns of it.
std::string way_past_dead_host(const endpoint& server) {
  return "; if the host of " + in_plain(to_string(server), 300)
      + " is off for good, writes that only it took are lost: restart the importer to accept that";
}

} // namespace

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
  if (!is_unchanged)
    for (auto& [name, last] : results_)
      if (last.next_try)
        last.next_try = instant::min();
  master_ = status;
  add(status.replicas);
  return is_unchanged;
}

// A promoted replica takes a new replication id, and keeps its master's as the second. So do its own replicas.
// After a partition, the old master still lists it for a minute.
// A restart of either side changes the ids again. So a former replica with any other id counts, too.
// One that is still listed does not: behind NAT, its address may lead to an unrelated server.
std::string source_replicas::doubt_from(const endpoint& address, const source_status& its, bool is_listed,
                                        const std::set<std::string>& followed) const {
  const auto other = in_plain(to_string(its.replica_of.value_or(address)), 300);
  if (its.history == master_.former_history)
    return its.replica_of || its.offset < master_.former_end
        ? ""
        : "has a former master that may still take writes; make " + other + " a replica, or stop it";
  if (followed.contains(its.former_history))
    return "has a replica that was promoted; go on with --from " + other
        + ", or stop that server if your service does not use it";
  if (its.has_lost_master || is_listed)
    return "";
  return "has a former replica or master with other data; if that was promoted, go on with --from " + other
      + ", and otherwise stop " + in_plain(to_string(address), 300);
}

// Silence disproves no earlier reply. A refused connection does: that server has stopped.
void source_replicas::ask(const endpoint& server, std::size_t masters, const server_access& access,
                          const replication_link::listener& notify) {
  constexpr std::chrono::seconds timeout{1};
  auto& last = results_[to_string(server)];
  if (last.next_try && now() < *last.next_try)
    return;
  const auto deadline = now() + timeout;
  auto connection = connection_to({server}, access, timeout);
  const auto reply = connection.try_once({{"INFO", "replication"}}, {deadline, deadline}).replies.front();
  last.failure.clear();
  last.is_silent = false;
  if (auto status = status_in_info(reply.text)) {
    last.status = std::move(status);
    return;
  }
  last.is_silent = now() >= deadline;
  if (last.is_silent ? connection.has_connected() : !reply.is_lost())
    last.failure = in_plain(reply.text, 200);
  else if (!last.is_silent)
    last.status.reset();
  // Most rounds skip the silent ones. Otherwise the source's pings would outrun every comparison of offsets.
  const auto pause = last.is_silent ? 3 * timeout * static_cast<int>(known_.size() * masters) : duration{};
  if (!std::exchange(last.next_try, now() + pause))
    notify("cannot ask the source's replica or former master " + in_plain(to_string(server), 300) + " ("
           + in_plain(reply.text, 200) + "); before you move the clients, check that it takes no writes");
}

std::string source_replicas::find_doubt(const std::set<std::string>& followed, const server_access& access,
                                        const replication_link::listener& notify) {
  auto listed = master_.replicas;
  for (const auto& each : std::vector{known_}) {
    ask(each, followed.size(), access, notify);
    if (const auto& its = results_[to_string(each)].status; its && its->history == master_.history) {
      listed.insert(listed.end(), its->replicas.begin(), its->replicas.end());
      add(its->replicas);
      if (!its->replica_of) // The import has gone on at this one.
        std::erase(known_, each);
    }
  }
  for (const auto& each : known_) {
    const auto& last = results_[to_string(each)];
    const bool is_listed = std::ranges::count(listed, each) > 0;
    if (last.status && !followed.contains(last.status->history))
      if (auto doubt = doubt_from(each, *last.status, is_listed, followed); !doubt.empty())
        return last.is_silent && last.failure.empty() ? doubt + way_past_dead_host(each) : doubt;
    if (!last.failure.empty() && !is_listed)
      return "has a former replica or master that cannot be asked (" + last.failure + "); let "
          + in_plain(to_string(each), 300) + " reply to INFO with the source's login, or stop it";
  }
  return "";
}

bool source_replicas::has_met(const std::string& history) const {
  return std::ranges::any_of(
      results_, [&](const auto& each) { return each.second.status && each.second.status->history == history; });
}

} // namespace troupe::importing
