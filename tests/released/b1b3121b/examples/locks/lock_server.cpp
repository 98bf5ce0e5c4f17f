// One of the processes that run the lock service. See README.md.
#include "locks_2.hpp"

#include <troupe/http.hpp>

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

constexpr auto print_ended_lease = [](std::uint64_t id, const lease_ended& m) {
  std::printf("effect %s: the lease of %s on %s has ended\n", std::to_string(id).c_str(), m.owner.c_str(),
              m.name.c_str());
};

#ifdef LOCKS_VERSION_1
using locks = locks_1;
constexpr troupe::feature_level feature_level = 2;

troupe::effect_receiver_of<locks>::behavior_type print_effects() {
  return {print_ended_lease};
}
#else
using locks = locks_2;
constexpr troupe::feature_level feature_level = 3; // For versions and monitors.

troupe::effect_receiver_of<locks>::behavior_type print_effects() {
  return {print_ended_lease, [](std::uint64_t id, const holder_exited& m) {
            std::printf("effect %s: %s has exited in its lease %s on %s\n", std::to_string(id).c_str(), m.owner.c_str(),
                        std::to_string(m.leases).c_str(), m.name.c_str());
          }};
}
#endif

int main(int argc, char** argv) try {
  if (argc < 6) {
    std::fputs("usage: lock_server ID DIR CLIENT-HOST CLIENT-PORT ADDRESS-OF-1 [ADDRESS-OF-2 ...]\n", stderr);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  troupe::node_config config;
  config.id = troupe::peer_id{std::stoul(argv[1])};
  config.data_directory = argv[2];
  for (int i = 5; i < argc; ++i)
    config.peers[troupe::peer_id(i - 4)] = argv[i];
  config.cluster = "locks";
  config.segment_bytes = std::size_t{1} << 20;
  config.options.snapshots.log_entries = 500; // The state is small, so snapshots and hashes are cheap.
  config.options.state_hash_entries = 100;
  config.max_feature_level = feature_level;
  if (std::getenv("LOCKS_HOLD_BACK") != nullptr)
    config.max_program_version = 1;
  if (const auto* address = std::getenv("LOCKS_HTTP"))
    config.http = troupe::serve_http(address);

  lock_settings settings;
  caf::actor_system system{settings};
  troupe::replicated<locks> replica{system, config};
  const lock_actor service = replica.actor();
  const auto port = static_cast<std::uint16_t>(std::stoul(argv[4]));
  if (const auto bound = system.middleman().publish(service, port, argv[3], true); !bound)
    throw std::runtime_error{system.render(bound.error())};
  replica.deliver_effects(system.spawn(print_effects));
  replica.watch_leadership([](const troupe::leadership_change& now) {
    if (now.leader != troupe::nobody)
      std::printf("node %s leads\n", std::to_string(now.leader.value()).c_str());
  });
  for (;;) // Any signal may end it: what was answered is durable.
    ::pause();
} catch (const std::exception& error) {
  std::fprintf(stderr, "lock_server: %s\n", error.what());
  return 1;
}
