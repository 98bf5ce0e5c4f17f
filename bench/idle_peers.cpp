// What three bare peers in one process take while nobody asks anything of them, under each of CAF's scheduling
// policies. Prints; nothing here can fail.
#include "troupe/peer.hpp"

#include <chrono>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <map>
#include <memory>
#include <thread>
#include <vector>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Votes and entries are gone with the process, which is no matter here.
class forgetful_store final : public storage {
public:
  recovered_group recover(group_id, std::size_t) override { return {}; }
  void submit(std::vector<log_write>, std::function<void()> done) override { done(); }
  read_plan plan_read(const log_range&) override {
    return [] { return std::vector<entry_batch>{}; };
  }
};

service_actor::behavior_type hear(service_actor::pointer) {
  return {[](const applied_command&) {}, [](const installed_snapshot&) {}};
}

double processor_seconds() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) * 1e-9;
}

double idle_percent(const char* policy) {
  caf::actor_system_config config;
  compat::set_policy(config, policy);
  caf::actor_system system{config};
  const std::vector<peer_id> ids{peer_id{1}, peer_id{2}, peer_id{3}};
  std::vector<service_actor> services;
  std::map<peer_id, peer_handle> peers;
  for (const auto id : ids) {
    peer_parts parts;
    parts.self = id;
    parts.members = configuration::of(ids);
    parts.store = std::make_shared<forgetful_store>();
    parts.service = services.emplace_back(system.spawn(hear));
    peers.emplace(id, make(system, std::move(parts)));
  }
  for (const auto& [id, peer] : peers)
    caf::anon_send(peer, begin{{peers.begin(), peers.end()}});
  std::this_thread::sleep_for(3s); // For the election.
  constexpr auto span = 10s;
  const auto before = processor_seconds();
  std::this_thread::sleep_for(span);
  const auto used = processor_seconds() - before;
  for (const auto& [id, peer] : peers)
    caf::anon_send(peer, stop_peer{});
  for (const auto& service : services)
    caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  return used / static_cast<double>(span.count()) * 100;
}

} // namespace

int main() {
  for (const auto* policy : {"stealing", "sharing"})
    std::printf("%-8s  %5.1f %% of a core\n", policy, idle_percent(policy));
}
