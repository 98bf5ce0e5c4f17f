// One of the processes that run the lock service. See README.md.
#include "admin.hpp"
#include "locks_2.hpp"

#include <spdlog/sinks/stdout_sinks.h>
#include <troupe/http.hpp>
#include <troupe/logging.hpp>

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <vector>

constexpr auto print_ended_lease = [](std::uint64_t id, const lease_ended& m) {
  std::printf("effect %s: the lease of %s on %s has ended\n", std::to_string(id).c_str(), m.owner.c_str(),
              m.name.c_str());
};

#ifdef LOCKS_VERSION_1
using locks = locks_1;

troupe::effect_receiver_of<locks>::behavior_type print_effects() {
  return {print_ended_lease};
}
#else
using locks = locks_2;

troupe::effect_receiver_of<locks>::behavior_type print_effects() {
  return {print_ended_lease, [](std::uint64_t id, const holder_exited& m) {
            std::printf("effect %s: %s has exited in its lease %s on %s\n", std::to_string(id).c_str(), m.owner.c_str(),
                        std::to_string(m.leases).c_str(), m.name.c_str());
          }};
}
#endif

using words = std::vector<std::string>;

std::uint16_t parse_port(const char* word) {
  return static_cast<std::uint16_t>(std::stoul(word));
}

void publish(const auto& actor, const char* host, const char* port) {
  auto& system = actor.home_system();
  if (const auto bound = system.middleman().publish(actor, parse_port(port), host, true); !bound)
    throw std::runtime_error{troupe::compat::render(system, bound.error())};
}

/// Sends an operator's command to the server on this machine.
int ask(const char* port, words command) {
  command.resize(3);
  lock_settings settings;
  caf::actor_system system{settings};
  const auto admin = system.middleman().remote_actor<admin_actor>("127.0.0.1", parse_port(port));
  if (!admin)
    throw std::runtime_error{troupe::compat::render(system, admin.error())};
  std::pair<bool, std::string> reply;
  const caf::scoped_actor self{system};
  self->request(*admin, std::chrono::minutes{1}, command[0], command[1], command[2])
      .receive(
          [&](bool is_done, const std::string& text) { reply = std::pair(is_done, text); },
          [&](const caf::error& error) { reply.second = "outcome unknown: " + troupe::compat::render(system, error); });
  std::fprintf(reply.first ? stdout : stderr, "%s\n", reply.second.c_str());
  return reply.first ? 0 : 1;
}

int restore(const std::string& file, const words& directories) {
  std::map<troupe::peer_id, std::string> members;
  for (const auto& each : directories)
    members.emplace(troupe::peer_id{members.size() + 1}, each);
  const auto index = troupe::replicated<locks>::restore(file, members, "locks");
  std::printf("restored up to entry %s\n", std::to_string(index.value()).c_str());
  return 0;
}

int main(int argc, char** argv) try {
  if (const std::string verb = argc > 3 ? argv[1] : ""; verb == "ask" || verb == "restore") {
    const words rest(argv + 3, argv + argc);
    return verb == "ask" ? ask(argv[2], rest) : restore(argv[2], rest);
  }
  if (argc < 6) {
    std::fputs("usage: lock_server ID DIR CLIENT-HOST CLIENT-PORT ADDRESS-OF-1 [ADDRESS-OF-2 ...]\n"
               "       lock_server ask ADMIN-PORT COMMAND [ARGUMENT ...]\n"
               "       lock_server restore FILE DIR-OF-1 [DIR-OF-2 ...]\n",
               stderr);
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  troupe::node_config config;
  config.id = parse_id(argv[1]);
  config.data_directory = argv[2];
  for (int i = 5; i < argc; ++i)
    config.peers[troupe::peer_id(i - 4)] = argv[i];
  config.cluster = "locks";
  config.segment_bytes = std::size_t{1} << 20;
  config.options.snapshots.log_entries = 500; // The state is small, so snapshots and hashes are cheap.
  config.options.state_hash_entries = 100;
  config.reads = {troupe::read_policy::kind::local};
  if (const auto* ticket = std::getenv("LOCKS_TICKET"))
    config.ticket = ticket;
  if (std::getenv("LOCKS_HOLD_BACK") != nullptr)
    config.max_program_version = 1;
  if (const auto* address = std::getenv("LOCKS_HTTP"))
    config.http = troupe::serve_http(address);
  if (std::getenv("LOCKS_LOG") != nullptr)
    troupe::log_to(spdlog::stderr_logger_mt("raft"));

  lock_settings settings;
  troupe::compat::add_types<caf::id_block::locks_2>(settings);
  caf::actor_system system{settings};
  troupe::replicated<locks> replica{system, config};
  const lock_actor service = replica.actor();
  publish(service, argv[3], argv[4]);
  if (const auto* port = std::getenv("LOCKS_ADMIN"))
    publish(spawn_admin(system, replica), "127.0.0.1", port);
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
