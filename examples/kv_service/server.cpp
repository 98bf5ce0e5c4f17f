// One server of the key/value service. The input line `replace ID` prints a ticket for a member's new disk.
#include "service.hpp"

#include <caf/io/middleman.hpp>
#include <troupe/durable_peer.hpp>

#include <cstdlib>
#include <iostream>

int main(int argc, char** argv) try {
  if (argc < 5 || std::atoi(argv[1]) < 1 || std::atoi(argv[3]) < 1 || std::atoi(argv[3]) > 65'535)
    throw std::invalid_argument{"usage: [TICKET=...] kv_server ID DIR CLIENT-PORT ADDRESS-OF-1 [ADDRESS-OF-2 ...]"};
  troupe::node_config config{.id = troupe::peer_id{std::stoul(argv[1])}, .peers = {}, .data_directory = argv[2]};
  for (int i = 4; i < argc; ++i)
    config.peers.emplace(troupe::peer_id(config.peers.size() + 1), argv[i]);
  if (const auto* ticket = std::getenv("TICKET"))
    config.ticket = ticket;

  caf::actor_system_config settings;
  settings.add_message_types<caf::id_block::kv_types>().load<caf::io::middleman>();
  caf::actor_system system{settings.set("scheduler.policy", caf::atom("sharing"))};
  kv::service_handle service;
  auto raft = troupe::make(system, config, [&](caf::actor_system&, troupe::peer_id, const troupe::peer_handle& peer) {
    return service = system.spawn<kv::service>(peer, kv::options{});
  });
  const auto port = static_cast<std::uint16_t>(std::atoi(argv[3]));
  if (const auto open = system.middleman().publish(caf::actor_cast<caf::actor>(service), port, "127.0.0.1", true);
      !open)
    throw std::runtime_error{"cannot listen for clients: " + system.render(open.error())};

  for (std::string word, id; std::cin >> word >> id;) {
    const troupe::member_change change{troupe::member_change::kind::replace, troupe::peer_id(std::atol(id.c_str()))};
    const auto result = word == "replace" ? raft.change_members(change) : troupe::change_result{.why = "replace ID"};
    std::cout << (result.ticket.empty() ? "failed: " + result.why : "ticket " + result.ticket) << std::endl;
  }
  caf::scoped_actor {
    system
    } -> wait_for(service); // It serves until it is killed.
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
