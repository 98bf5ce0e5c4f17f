// The servers and the client, as real processes on one machine. A server's name is the port on which it is published.
#include "clerk.hpp"
#include "controller.hpp"
#include "group.hpp"

#include <caf/io/middleman.hpp>
#include <troupe/durable_peer.hpp>

#include <iostream>
#include <random>
#include <sstream>

namespace shards {

constexpr auto usage =
    "usage: sharded_kv serve CONTROLLERS GROUP ID DIR PORT RAFT-ADDRESS-OF-1 [RAFT-ADDRESS-OF-2 ...]\n"
    "       sharded_kv client CONTROLLERS\n"
    "CONTROLLERS lists their ports, as 7401,7402,7403. They are group 0. A client reads these lines:\n"
    "  get KEY | put KEY TEXT | append KEY TEXT | join GROUP PORT,PORT,... | leave GROUP | query";

template <class Number>
Number number_in(const std::string& text) {
  Number number{};
  if (std::istringstream in{text}; text.starts_with('-') || !(in >> number) || !in.eof())
    throw std::invalid_argument{"cannot use '" + text + "' as that number\n" + usage};
  return number;
}

server_names ports_in(const std::string& list) {
  server_names ports;
  std::istringstream in{list + ','};
  for (std::string each; std::getline(in, each, ',');)
    ports.push_back(std::to_string(number_in<std::uint16_t>(each)));
  return ports;
}

// The middleman reuses an open connection, and makes a new one after a server's restart.
void connect(caf::event_based_actor* self, const std::string& port, const std::function<void(caf::actor)>& found) {
  self->request(self->system().middleman().actor_handle(), caller::timeout, caf::connect_atom_v, "127.0.0.1",
                number_in<std::uint16_t>(port))
      .then([found](const caf::node_id&, const caf::strong_actor_ptr& server,
                    const std::set<std::string>&) { found(caf::actor_cast<caf::actor>(server)); },
            [found](const caf::error&) { found({}); });
}

void serve(caf::actor_system& system, const std::vector<std::string>& args) {
  const auto own = number_in<group_number>(args[3]);
  auto config = troupe::node_config::of(number_in<std::uint64_t>(args[4]), args[5], {args.begin() + 7, args.end()});
  config.cluster = "group-" + args[3];
  caf::actor service;
  auto raft = troupe::make(system, config, [&](caf::actor_system&, troupe::peer_id, const troupe::peer_handle& peer) {
    service = own == 0 ? system.spawn<controller>(peer)
                       : system.spawn<group>(peer, own, ports_in(args[2]), directory{connect}, options{});
    return caf::actor_cast<troupe::service_actor>(service);
  });
  if (const auto open = system.middleman().publish(service, number_in<std::uint16_t>(args[6]), "127.0.0.1", true);
      !open)
    throw std::runtime_error{"cannot listen on port " + args[6] + ": " + troupe::compat::render(system, open.error())};
  raft.watch_leadership([](const troupe::leadership_change& now) {
    if (now.is_leader)
      std::cout << "leads term " << now.term.value() << std::endl;
  });
  system.await_all_actors_done(); // It serves until it is killed.
}

void run_client(caf::actor_system& system, const server_names& controllers) {
  std::random_device dice;
  const caf::scoped_actor self{system};
  const auto own = system.spawn<clerk>(std::uint64_t{dice()} << 32 | dice(), controllers, directory{connect});
  // The actor system ends only after the clerk.
  caf::actor_cast<caf::actor>(self)->attach_functor([own] { caf::anon_send_exit(own, caf::exit_reason::kill); });
  const auto ask = [&](const auto& request, auto print) {
    self->request(own, std::chrono::minutes{1}, request).receive(print, [](const caf::error&) {
      throw std::runtime_error{"no reply in a minute, and a write may yet run. Has a group joined, and does it run?"};
    });
  };
  const auto print_owners = [](const configuration& now) {
    for (const auto each : now.owners)
      std::cout << each << ' ';
  };
  for (std::string line, word, key, text; std::getline(std::cin, line); word = key = text = "") {
    std::istringstream words{line};
    std::getline(words >> word >> key >> std::ws, text);
    if (word == "get")
      ask(operation{verb::get, key}, [](const result& found) { std::cout << found.value; });
    else if (word == "put" || word == "append")
      ask(operation{word == "put" ? verb::put : verb::append, key, text}, [](const result&) { std::cout << "OK"; });
    else if (word == "join")
      ask(change{.joining = {{number_in<group_number>(key), ports_in(text)}}}, print_owners);
    else if (word == "leave")
      ask(change{.leaving = {number_in<group_number>(key)}}, print_owners);
    else if (word == "query")
      ask(query{}, print_owners);
    else if (!word.empty())
      throw std::invalid_argument{usage};
    std::cout << std::endl;
  }
}

} // namespace shards

int main(int argc, char** argv) try {
  const std::vector<std::string> args{argv, argv + argc};
  const bool is_client = argc == 3 && args[1] == "client";
  if (!is_client && (argc < 8 || args[1] != "serve"))
    throw std::invalid_argument{shards::usage};
  troupe::node_system<caf::id_block::shard_types, caf::io::middleman> system;
  is_client ? shards::run_client(system, shards::ports_in(args[2])) : shards::serve(system, args);
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
