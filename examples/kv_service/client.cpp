// A remote clerk. It reads lines such as `append KEY TEXT`, and prints one line for each.
#include "clerk.hpp"

#include <caf/io/middleman.hpp>

#include <iostream>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <thread>
#include <vector>

// Unlike `remote_actor`, this has a timeout. The middleman reuses an open connection.
caf::expected<std::string> attempt(const caf::scoped_actor& self, std::uint16_t port, const kv::request& request) {
  caf::expected<std::string> result{caf::make_error(caf::sec::no_actor_published_at_port)};
  const auto fail = [&](const caf::error& why) { result = why; };
  caf::actor server;
  self->request(self->system().middleman().actor_handle(), kv::clerk::timeout, caf::connect_atom_v, "127.0.0.1", port)
      .receive([&](const caf::node_id&, const caf::strong_actor_ptr& found,
                   const std::set<std::string>&) { server = caf::actor_cast<caf::actor>(found); },
               fail);
  if (server)
    self->request(server, kv::clerk::timeout, request).receive([&](const std::string& value) { result = value; }, fail);
  return result;
}

int main(int argc, char** argv) {
  std::vector<std::uint16_t> ports;
  for (int i = 1; i < argc && std::atoi(argv[i]) > 0; ++i)
    ports.push_back(static_cast<std::uint16_t>(std::atoi(argv[i])));
  if (ports.empty())
    return std::cerr << "usage: kv_client PORT...\n", 2;
  caf::actor_system_config settings;
  troupe::compat::add_types<caf::id_block::kv_types>(settings);
  troupe::compat::load<caf::io::middleman>(settings);
  caf::actor_system system{troupe::compat::set_policy(settings, "sharing")};
  const caf::scoped_actor self{system};
  std::random_device dice;
  kv::clerk clerk{std::uint64_t{dice()} << 31 | dice()};

  const std::map<std::string, kv::verb> verbs{
      {"get", kv::verb::get}, {"put", kv::verb::put}, {"append", kv::verb::append}};
  for (std::string line, word, key, text; std::getline(std::cin, line); text.clear()) {
    std::istringstream words{line};
    if (!(words >> word >> key) || !verbs.contains(word))
      return std::cerr << "commands: get KEY, put KEY TEXT, append KEY TEXT\n", 2;
    std::getline(words >> std::ws, text);
    const auto request = clerk.next(verbs.at(word), key, text);
    const auto until = std::chrono::steady_clock::now() + std::chrono::minutes{1};
    caf::expected<std::string> reply{""};
    while (!(reply = attempt(self, ports[clerk.server(request.what, ports.size())], request))) {
      if (std::chrono::steady_clock::now() > until) {
        const auto why = troupe::compat::render(system, reply.error());
        return std::cerr << "no server replied, and a write may yet run: " << why << '\n', 1;
      }
      clerk.note_failure(request.what);
      std::this_thread::sleep_for(kv::clerk::pause);
    }
    std::cout << (request.what == kv::verb::get ? *reply : "OK") << std::endl;
  }
}
