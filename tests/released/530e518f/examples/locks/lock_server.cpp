// One of the processes that run the lock service. See README.md.
#include "protocol.hpp"

#include <troupe/replicated.hpp>

#include <unistd.h>

#include <cstdio>
#include <map>

struct locks {
  struct lock {
    std::string owner;
    std::uint64_t token = 0;
  };
  struct expire {
    std::string name;
  };

  using messages =
      troupe::tags<troupe::tag<"acquire", acquire>, troupe::tag<"release", release>, troupe::tag<"holder", holder>>;
  using timers = troupe::tags<troupe::tag<"expire", expire>>;
  using effects = troupe::tags<troupe::tag<"ended", lease_ended>>;
  using context = troupe::handler_context<locks>;

  caf::expected<std::uint64_t> handle(const acquire& m, context& with) {
    const auto [found, is_new] = held.try_emplace(m.name, lock{m.owner, last_token + 1});
    if (found->second.owner != m.owner)
      return caf::error{1, lock_is_held, caf::make_message(found->second.owner)};
    last_token += is_new ? 1 : 0;
    with.set_timer(m.name, std::chrono::milliseconds{m.lease_ms}, expire{m.name});
    return found->second.token;
  }

  void handle(const release& m, context& with) {
    if (const auto found = held.find(m.name); found != held.end() && found->second.token == m.token) {
      held.erase(found);
      with.cancel_timer(m.name);
    }
  }

  void handle(const expire& m, context& with) { with.emit(lease_ended{m.name, held.extract(m.name).mapped().owner}); }

  [[nodiscard]] std::string handle(const holder& m) const {
    const auto found = held.find(m.name);
    return found == held.end() ? "" : found->second.owner;
  }

  std::map<std::string, lock> held;
  std::uint64_t last_token = 0;
};

auto inspect(auto& f, locks::lock& x) {
  return f(x.owner, x.token);
}
auto inspect(auto& f, locks::expire& x) {
  return f(x.name);
}
auto inspect(auto& f, locks& x) {
  return f(x.held, x.last_token);
}

troupe::effect_receiver_of<locks>::behavior_type print_ended_leases() {
  return {[](std::uint64_t id, const lease_ended& m) {
    std::printf("effect %s: the lease of %s on %s has ended\n", std::to_string(id).c_str(), m.owner.c_str(),
                m.name.c_str());
  }};
}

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

  lock_settings settings;
  caf::actor_system system{settings};
  troupe::replicated<locks> replica{system, config};
  const lock_actor service = replica.actor();
  const auto port = static_cast<std::uint16_t>(std::stoul(argv[4]));
  if (const auto bound = system.middleman().publish(service, port, argv[3], true); !bound)
    throw std::runtime_error{system.render(bound.error())};
  replica.deliver_effects(system.spawn(print_ended_leases));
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
