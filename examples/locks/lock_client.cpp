// A client of the lock service. See README.md.
#include "protocol.hpp"

#include <troupe/connect.hpp>

#include <iostream>
#include <print>
#include <sstream>

int main(int argc, char** argv) try {
  if (argc < 4 || argc % 2 != 0 || *argv[1] == '\0')
    throw std::invalid_argument{"usage: lock_client OWNER HOST PORT [HOST PORT ...]"};
  std::vector<std::string> addresses;
  for (int i = 2; i < argc; i += 2)
    addresses.push_back(std::string{argv[i]} + ':' + argv[i + 1]);
  const auto files = certificates_of("front");
  troupe::node_system<caf::id_block::locks> system;
  const auto locks = troupe::connect<lock_actor>(system, addresses, {.cluster = "locks", .certificates = files});
  const caf::scoped_actor self{system}; // The service monitors it, so it lives as long as its locks.
  const auto call = [&](const auto& request, const auto& then) {
    self->request(locks, caf::infinite, request).receive(then, [&](const caf::error& error) {
      if (troupe::category_of(error) == lock_is_held)
        std::println("held by {}", error.context().get_as<std::string>(0));
      else
        std::println("failed: {}", to_string(error));
    });
  };
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words{line};
    std::string verb;
    std::string name;
    words >> verb >> name;
    if (std::uint32_t lease_ms = 0; verb == "acquire" && words >> lease_ms)
      call(acquire{name, argv[1], lease_ms}, [](std::uint64_t token) { std::println("token {}", token); });
    else if (std::uint64_t token = 0; verb == "release" && words >> token)
      call(release{name, token}, [] { std::println("released"); });
    else if (verb == "holder")
      call(holder{name}, [](const std::string& owner) { std::println("{}", owner.empty() ? "nobody" : owner); });
    else
      std::println("commands: acquire NAME MILLISECONDS, release NAME TOKEN, holder NAME");
  }
} catch (const std::exception& failure) {
  std::println(stderr, "{}", failure.what());
  return 2;
}
