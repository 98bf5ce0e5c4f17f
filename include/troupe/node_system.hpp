/// \file
/// An actor system with the settings that Troupe needs. durable_peer.hpp and replicated.hpp include this header.
#pragma once

#include "troupe/compat.hpp"

#include <caf/all.hpp>

#include <functional>

namespace troupe {

namespace detail {

/// Holds the settings of a `node_system`. As its first base, it outlives the actor system.
template <class... Parts>
struct system_settings {
  caf::actor_system_config held_settings;

  explicit system_settings(const std::function<void(caf::actor_system_config&)>& change) {
    compat::set_policy(held_settings, "sharing");
    compat::set(held_settings, "scheduler.max-throughput", 200);
    (add_part<Parts>(), ...);
    if (change)
      change(held_settings);
  }

  template <class Part>
  void add_part() {
    if constexpr (requires { Part::begin; })
      compat::add_types<Part>(held_settings);
    else
      compat::load<Part>(held_settings);
  }
};

} // namespace detail

/// A `caf::actor_system` whose idle workers sleep, and in which no actor keeps a worker for long.
/// `Parts` are your blocks of type ids, and CAF's modules:
///
///     troupe::node_system system;
///     troupe::node_system<caf::id_block::mine, caf::io::middleman> with_clients;
///     troupe::node_system small{[](caf::actor_system_config& config) { config.set("scheduler.max-threads", 2); }};
///
/// An actor system of your own needs `scheduler.policy` sharing, and a finite `scheduler.max-throughput` such as 200.
template <class... Parts>
class node_system : private detail::system_settings<Parts...>, public caf::actor_system {
public:
  node_system() : node_system{nullptr} {}
  /// `change` runs behind Troupe's own settings, and before the system starts.
  explicit node_system(const std::function<void(caf::actor_system_config&)>& change)
      : detail::system_settings<Parts...>{change}, caf::actor_system{this->held_settings} {}
};

} // namespace troupe
