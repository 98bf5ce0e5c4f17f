// One of the processes that run the lock service. See README.md.
#include "locks_2.hpp"

#include <spdlog/sinks/stdout_sinks.h>
#include <troupe/http.hpp>
#include <troupe/logging.hpp>

#include <charconv>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <print>
#include <vector>

constexpr auto print_ended_lease = [](std::uint64_t id, const lease_ended& m) {
  std::println("effect {}: the lease of {} on {} has ended", id, m.owner, m.name);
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
            std::println("effect {}: {} has exited in its lease {} on {}", id, m.owner, m.leases, m.name);
          }};
}
#endif

using words = std::vector<std::string>;

std::string variable(const char* name) {
  const auto* value = std::getenv(name);
  return value != nullptr ? value : "";
}

/// Sets TLS and the HTTP port, and admits the clients and the operators.
void secure(troupe::node_config& config) {
  troupe::http_access access{.admin_secret = variable("LOCKS_ADMIN_SECRET")};
  config.certificates = certificates_of("node-" + std::to_string(config.id.value()));
  if (!config.certificates.certificate.empty()) {
    config.tls = troupe::tls_mode::require;
    config.clients.certificates = {"front"};
    access.admin_certificates = {"ops"};
  }
  if (const auto address = variable("LOCKS_HTTP"); !address.empty())
    config.http = troupe::serve_http(address, access);
}

/// Never returns. Any other signal may end the process: what was answered is durable.
[[noreturn]] void reload_at(const sigset_t& signals, troupe::node& node) {
  for (int number = 0;;)
    try {
      ::sigwait(&signals, &number);
      node.reload_certificates();
      std::println("certificates reloaded");
    } catch (const troupe::tls_error& error) {
      std::println(stderr, "lock_server: {}", error.what());
    }
}

int restore(const std::string& file, const words& directories) {
  std::map<troupe::peer_id, std::string> members;
  for (const auto& each : directories)
    members.emplace(troupe::peer_id{members.size() + 1}, each);
  const auto index = troupe::replicated<locks>::restore(file, members, "locks");
  std::println("restored up to entry {}", index.value());
  return 0;
}

int main(int argc, char** argv) try {
  if (argc > 3 && std::string_view{argv[1]} == "restore")
    return restore(argv[2], words(argv + 3, argv + argc));
  unsigned id = 0;
  if (argc < 6 || *std::from_chars(argv[1], argv[1] + std::strlen(argv[1]), id).ptr != '\0' || id == 0) {
    std::println(stderr, "usage: lock_server ID DIR CLIENT-HOST CLIENT-PORT ADDRESS-OF-1 [ADDRESS-OF-2 ...]");
    std::println(stderr, "       lock_server restore FILE DIR-OF-1 [DIR-OF-2 ...]");
    return 2;
  }
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  auto config = troupe::node_config::of(id, argv[2], {argv + 5, argv + argc});
  config.cluster = "locks";
  config.clients.listen = std::string{argv[3]} + ':' + argv[4];
  config.segment_bytes = std::size_t{1} << 20;
  config.options.snapshots.log_entries = 500; // The state is small, so snapshots and hashes are cheap.
  config.options.state_hash_entries = 100;
  config.reads = {troupe::read_policy::kind::local};
  config.max_feature_level = 7; // The clients' handles need it. An older cluster rises to it.
  config.ticket = variable("LOCKS_TICKET");
  if (std::getenv("LOCKS_HOLD_BACK") != nullptr)
    config.max_program_version = 1;
  secure(config);
  if (std::getenv("LOCKS_LOG") != nullptr)
    troupe::log_to(spdlog::stderr_logger_mt("raft"));

  sigset_t hangup; // It is blocked before any thread starts.
  ::sigemptyset(&hangup);
  ::sigaddset(&hangup, SIGHUP);
  ::pthread_sigmask(SIG_BLOCK, &hangup, nullptr);

  troupe::node_system<caf::id_block::locks, caf::id_block::locks_2> system;
  troupe::replicated<locks> replica{system, config};
  replica.deliver_effects(system.spawn(print_effects));
  replica.watch_leadership([](const troupe::leadership_change& now) {
    if (now.leader != troupe::nobody)
      std::println("node {} leads", now.leader.value());
  });
  reload_at(hangup, replica);
} catch (const std::exception& error) {
  std::println(stderr, "lock_server: {}", error.what());
  return 1;
}
