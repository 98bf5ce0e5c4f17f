/// \file
/// Real nodes in this process, and an actor system for the test's own actors.
#pragma once

#include "tests/library/embedding/trio.hpp"
#include "troupe/node_port.hpp"

namespace troupe::library {

using namespace embedding;
using namespace std::chrono_literals;

/// `Node` is `node` or derives from it.
template <class Node = node>
struct nodes_of {
  explicit nodes_of(std::size_t count = 3) : addresses{free_addresses(count)}, nodes(count) {}

  /// Elections are quicker than `config_of` makes them, because most of these tests wait for several.
  [[nodiscard]] node_config config(std::size_t i) const {
    auto made = config_of(i, addresses, disk);
    made.options.times.election_timeout_min = 1500ms;
    made.options.times.election_timeout_max = 2s;
    adjust(made);
    return made;
  }

  Node& start(std::size_t i, auto&&... more) {
    nodes[i].reset();
    nodes[i] = std::make_unique<Node>(system, config(i), std::forward<decltype(more)>(more)...);
    return *nodes[i];
  }

  /// Returns the position of a running node that leads.
  [[nodiscard]] std::size_t leader() {
    std::size_t found = 0;
    REQUIRE(eventually([&] {
      found = (found + 1) % nodes.size();
      return nodes[found] && nodes[found]->state().is_leader;
    }));
    return found;
  }

  Node& operator[](std::size_t i) { return *nodes[i % nodes.size()]; }

  scratch_directory disk;
  std::vector<std::string> addresses;
  std::function<void(node_config&)> adjust = [](node_config&) {};
  quiet_config settings;
  caf::actor_system system{settings};
  caf::scoped_actor test{system};
  std::vector<std::shared_ptr<Node>> nodes; ///< Each knows its own destructor, which is not virtual.
};

/// Returns the next message of type `T` that the test's actor receives.
template <class T>
T next_message(caf::scoped_actor& test) {
  std::optional<T> found;
  test->receive([&](T& m) { found = std::move(m); }, caf::after(patience) >> [] {});
  REQUIRE(found.has_value());
  return *std::move(found);
}

} // namespace troupe::library
