/// \file
/// An actor system with the settings that Troupe needs. durable_peer.hpp and replicated.hpp include this header.
#pragma once

#include "troupe/compat.hpp"

#include <caf/all.hpp>

namespace troupe {

namespace detail {

/// Holds the settings of a `node_system`. As its first base, it outlives the actor system.
template <class... Parts>
struct system_settings {
  caf::actor_system_config held_settings;

  system_settings() {
    compat::set_policy(held_settings, "sharing");
    compat::set(held_settings, "scheduler.max-throughput", 200);
    (add_part<Parts>(), ...);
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
///
/// For other settings, make your own actor system. Set `scheduler.policy` to sharing, and `scheduler.max-throughput`
/// to a finite number such as 200.
template <class... Parts>
class node_system : private detail::system_settings<Parts...>, public caf::actor_system {
public:
  node_system() : caf::actor_system{this->held_settings} {}
};

} // namespace troupe
