// One server of the key/value service. It reads its operator's lines: `leader`, and `replace ID` for a lost disk.
#include "service.hpp"

#include <caf/io/middleman.hpp>
#include <spdlog/sinks/stdout_sinks.h>
#include <troupe/durable_peer.hpp>
#include <troupe/logging.hpp>

#include <cstdlib>
#include <iostream>

int main(int argc, char** argv) try {
  if (argc < 5 || std::atoi(argv[1]) < 1 || std::atoi(argv[3]) < 1 || std::atoi(argv[3]) > 65'535)
    throw std::invalid_argument{"usage: [TICKET=...] kv_server ID DIR CLIENT-PORT ADDRESS-OF-1 [ADDRESS-OF-2 ...]"};
  auto config = troupe::node_config::of(std::stoul(argv[1]), argv[2], {argv + 4, argv + argc});
  if (const auto* ticket = std::getenv("TICKET"))
    config.ticket = ticket;
  if (std::getenv("KV_LOG") != nullptr) // Also elections and snapshots, and not only warnings.
    troupe::log_to(spdlog::stderr_logger_mt("raft"));

  troupe::node_system<caf::id_block::kv_types, caf::io::middleman> system;
  kv::service_handle service;
  auto raft = troupe::make(system, config, [&](caf::actor_system&, troupe::peer_id, const troupe::peer_handle& peer) {
    return service = system.spawn<kv::service>(peer, kv::options{});
  });
  const auto port = static_cast<std::uint16_t>(std::atoi(argv[3]));
  if (const auto open = system.middleman().publish(caf::actor_cast<caf::actor>(service), port, "127.0.0.1", true);
      !open)
    throw std::runtime_error{"cannot listen for clients: " + troupe::compat::render(system, open.error())};

  for (std::string line; std::getline(std::cin, line);) {
    if (line.starts_with("replace ")) {
      const troupe::peer_id lost{std::strtoul(&line[8], nullptr, 10)};
      const auto result = raft.change_members({troupe::member_change::kind::replace, lost});
      std::cout << (result.ticket.empty() ? "failed: " + result.why : "ticket " + result.ticket) << std::endl;
    } else if (line == "leader") {
      std::cout << raft.wait_for_leader(std::chrono::minutes{1}).value() << std::endl;
    }
  }
  system.await_all_actors_done(); // Without an operator, it serves until it is killed.
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
