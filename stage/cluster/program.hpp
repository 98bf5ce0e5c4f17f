/// \file
/// The workload's program in a run: its state machines, and its upgrade to a new version.
#pragma once

#include "messages/program_version.hpp"

#include <memory>
#include <optional>
#include <set>

namespace troupe {

class stage_world;

class stage_program {
public:
  explicit stage_program(stage_world& world) : world_{world} {}

  /// Looks at the workload's state machine. Due before the first start.
  void examine();
  /// Returns an unused machine of the newest program if that has versions or monitors, and otherwise null.
  [[nodiscard]] const std::shared_ptr<const state_machine>& newest() const { return newest_; }

  /// Chooses the program for a start of a node whose disk has promised that. Returns what it supports.
  [[nodiscard]] versioned_level choose(peer_id id, versioned_level promised);
  /// Returns a new state machine of the chosen program.
  [[nodiscard]] std::shared_ptr<state_machine> make_machine(peer_id id);

  /// Upgrades each node within the first half of `span`. One steps back for a while.
  void begin_upgrade(duration span);
  /// L16: if all nodes are healed, they reach the newest version.
  void demand_switch(const std::set<peer_id>& healed);

private:
  stage_world& world_;
  std::shared_ptr<const state_machine> newest_;
  std::shared_ptr<state_machine> examined_; ///< The first start takes it.
  program_version older_version_ = 0;       ///< 0 if there is only one.
  bool is_upgrading_ = false;
  std::set<peer_id> older_nodes_;
};

} // namespace troupe
