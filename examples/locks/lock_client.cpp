// A client of the lock service. See README.md.
#include "protocol.hpp"

#include <iostream>
#include <set>
#include <sstream>
#include <thread>
#include <vector>

using namespace std::chrono_literals;

/// Tries one server after the other, for a minute at most.
class lock_service {
public:
  using address = std::pair<std::string, std::uint16_t>;

  lock_service(caf::actor_system& system, std::vector<address> servers)
      : system_{system}, servers_{std::move(servers)} {}

  /// Calls `then` with the reply. Prints the error if there is no reply.
  void call(const auto& request, const auto& then) {
    caf::error failure;
    for (const auto until = std::chrono::steady_clock::now() + 1min; std::chrono::steady_clock::now() < until;) {
      if (failure = connect(); !failure)
        self_->request(server_, 2s, request).receive(then, [&](const caf::error& error) { failure = error; });
      if (!failure)
        return;
      if (troupe::compat::category_of(failure) == lock_is_held) {
        std::cout << "held by " << failure.context().get_as<std::string>(0) << std::endl;
        return;
      }
      server_ = nullptr;
      next_ = (next_ + 1) % servers_.size();
      std::this_thread::sleep_for(50ms);
    }
    std::cout << "failed: " << troupe::compat::render(system_, failure) << std::endl;
  }

private:
  // `remote_actor` has no timeout, so it would wait for ever for a frozen server.
  caf::error connect() {
    caf::error failure;
    const auto take = [&](const caf::node_id&, const caf::strong_actor_ptr& found, const std::set<std::string>& types) {
      if (found && system_.assignable<lock_actor>(types))
        server_ = caf::actor_cast<lock_actor>(found);
      else
        failure = caf::sec::unexpected_actor_messaging_interface;
    };
    if (const auto& [host, port] = servers_[next_]; !server_)
      self_->request(system_.middleman().actor_handle(), 2s, caf::connect_atom_v, host, port)
          .receive(take, [&](const caf::error& error) { failure = error; });
    return failure;
  }

  caf::actor_system& system_;
  caf::scoped_actor self_{system_}; ///< The service monitors it, so it lives as long as its locks.
  std::vector<address> servers_;
  std::size_t next_ = 0;
  lock_actor server_;
};

int main(int argc, char** argv) {
  if (argc < 4 || argc % 2 != 0 || *argv[1] == '\0') {
    std::cerr << "usage: lock_client OWNER HOST PORT [HOST PORT ...]\n";
    return 2;
  }
  std::vector<lock_service::address> servers;
  for (int i = 2; i < argc; i += 2)
    servers.emplace_back(argv[i], static_cast<std::uint16_t>(std::atoi(argv[i + 1])));
  lock_settings settings;
  caf::actor_system system{settings};
  lock_service service{system, servers};
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::string verb;
    std::string name;
    words >> verb >> name;
    if (std::uint32_t lease_ms = 0; verb == "acquire" && words >> lease_ms)
      service.call(acquire{name, argv[1], lease_ms},
                   [](std::uint64_t token) { std::cout << "token " << token << std::endl; });
    else if (std::uint64_t token = 0; verb == "release" && words >> token)
      service.call(release{name, token}, [] { std::cout << "released" << std::endl; });
    else if (verb == "holder")
      service.call(holder{name},
                   [](const std::string& owner) { std::cout << (owner.empty() ? "nobody" : owner) << std::endl; });
    else
      std::cout << "commands: acquire NAME MILLISECONDS, release NAME TOKEN, holder NAME" << std::endl;
  }
}
