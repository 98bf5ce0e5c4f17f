/// \file
/// What stands on a node beside its first peer, such as shards or a host's groups.
#pragma once

#include "actors/link/dialer.hpp"
#include "actors/node.hpp"
#include "persistence/log_storage.hpp"

#include <functional>
#include <string>
#include <vector>

namespace troupe {

/// A `running_node` calls these functions once, in this order. Any may throw until `stop`, which comes in any case.
/// This class itself adds nothing: the node is one Raft group.
class node_extension {
public:
  /// Throws unless the directory's layout files with that prefix fit the state machine.
  using machine_check = std::function<void(const std::string& file_prefix, const state_machine& machine)>;

  virtual ~node_extension() = default;

  /// Passes each further type of state machine to `check`. Nothing is written yet.
  virtual void check_machines(const machine_check& /*check*/) const {}
  /// Changes the options of the first peer's log, which opens next.
  virtual void prepare_log(file_system& /*files*/, const std::string& /*directory*/, log_options& /*log*/) {}
  /// Opens further logs. The program's versions up to `used` may have written them.
  virtual void recover(file_system& /*files*/, const std::string& /*directory*/, program_version /*used*/) {}
  virtual void prepare_links(link_options& /*link*/) const {}
  /// Spawns the extension's actors, and changes the parts from which the first peer is made next.
  virtual void prepare_peer(caf::actor_system& /*system*/, const membership& /*members*/, peer_parts& /*first*/,
                            level_parts& /*levels*/) {}
  virtual void attach(const peer_actor& /*first*/) {}

  /// Returns the version up to which the layouts of the first peer's state machine are recorded.
  [[nodiscard]] virtual program_version highest_program_version(const state_machine& first) const {
    return first.highest_program_version();
  }
  /// Returns the receiver of all that the links read.
  [[nodiscard]] virtual link_receiver inbox(const peer_actor& first) const { return first; }
  /// Returns the actor that describes the whole node, and changes its members.
  [[nodiscard]] virtual node_actor whole(const peer_actor& first) const { return first; }

  /// Stops the extension's actors, and drops their handles. Returns those whose ends mean that all files are closed.
  [[nodiscard]] virtual std::vector<caf::actor> stop() { return {}; }
};

} // namespace troupe
