/// \file
/// What makes a node a host of groups: a shared disk, the catalog, a switch and a keeper.
#pragma once

#include "actors/groups/messages.hpp"
#include "persistence/host_list.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::groups {

struct host_parts {
  peer_id self;
  session_id session; ///< This start of this disk.
  peer_options options;
  placements where;
  fatal_handler on_fatal; ///< For a failure of the whole host.
  std::shared_ptr<host_list> list;
  std::shared_ptr<host_state> shared;
  program_version max_program_version = 65'535;
  /// Throws unless the data of that kind are for this program, whose versions up to `used` may have written them.
  /// `machine` is null for a service. It runs on the keeper's thread, and may be empty.
  std::function<void(const std::string& kind, const state_machine* machine, program_version used)> check_kind = {};
};

[[nodiscard]] caf::actor spawn_host_switch(caf::actor_system& system, const host_parts& parts);
[[nodiscard]] caf::actor spawn_host_keeper(caf::actor_system& system, const host_parts& parts, const shared_disk& disk,
                                           const caf::actor& its_switch);

/// Call `prepare` for the parts of group 0's peer, make that, `attach` it, and give `inbox` to the links.
class host_node {
public:
  host_node(caf::actor_system& system, host_parts parts) : system_{system}, parts_(std::move(parts)) {}

  /// Recovers group 0, and turns `root.store` into the shared disk. Call `stop` also if this throws.
  void prepare(peer_parts& root, level_parts& levels);
  void attach(const peer_actor& root);

  [[nodiscard]] link_receiver inbox() const { return caf::actor_cast<link_receiver>(switch_); }
  /// Also takes `hand_over_all`. Its `ask_state` counts the groups, and a `change_request` must leave them a majority.
  [[nodiscard]] node_actor whole() const { return caf::actor_cast<node_actor>(switch_); }
  /// Takes the program's messages of messages.hpp.
  [[nodiscard]] const caf::actor& keeper() const { return keeper_; }

  /// Stops all groups but group 0. Returns the actors whose ends mean that all files are closed.
  [[nodiscard]] std::vector<caf::actor> stop() const;

private:
  caf::actor_system& system_;
  host_parts parts_;
  shared_disk disk_;
  caf::actor switch_;
  caf::actor keeper_;
  caf::actor port_;
};

} // namespace troupe::groups
